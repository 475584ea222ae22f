package config

import (
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Console configures the web console and /api/v1.
type Console struct {
	Enabled         bool
	AllowRemote     bool
	AllowedHosts    string
	SessionLifetime time.Duration
}

// Hosts splits AllowedHosts, whose entries may have been copied from a browser's address bar.
func (c Console) Hosts() (hosts []string) {
	for _, address := range units.SplitList(c.AllowedHosts) {
		host, _, _ := strings.Cut(location.WithoutScheme(address), "/")
		hosts = append(hosts, host)
	}
	return hosts
}

func consoleSettings() []setting {
	return []setting{
		{name: "korvet.console.enabled", def: "true", field: func(c *Config) any { return &c.Console.Enabled },
			doc: "Serves the web console and `/api/v1` on the HTTP port."},
		{name: "korvet.console.allow-remote", def: "false",
			field: func(c *Config) any { return &c.Console.AllowRemote },
			doc: "Serves the console to other machines although the broker has no authentication. " +
				"Anyone who reaches the port can then read and delete topics."},
		{name: "korvet.console.allowed-hosts", field: func(c *Config) any { return &c.Console.AllowedHosts },
			doc: "Host names, separated by commas, under which the console may be opened. `localhost`, " +
				"IP addresses and the advertised hosts are always allowed."},
		{name: "korvet.console.session-lifetime", def: "12h",
			field: func(c *Config) any { return &c.Console.SessionLifetime }, check: atLeast(1000),
			doc: "How long a login on the console's login page lasts."},
	}
}
