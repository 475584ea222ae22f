package config

import (
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
)

// Console configures the web console and /api/v1.
type Console struct {
	Enabled         bool
	AllowRemote     bool
	AllowedHosts    string
	SessionLifetime time.Duration
}

// Hosts splits AllowedHosts.
func (c Console) Hosts() []string {
	return units.SplitList(c.AllowedHosts)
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
