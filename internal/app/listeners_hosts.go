package app

import (
	"net"
	"os"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
)

// countOwnHosts returns metadata.Options.OwnHosts. It looks up no name, so that DNS cannot delay a start.
func countOwnHosts(c *config.Config) (count int) {
	names := machineNames(c)
	for _, l := range c.Broker.Listeners() {
		host := strings.ToLower(strings.Trim(l.AdvertisedHost, "[]"))
		firstLabel, _, _ := strings.Cut(host, ".")
		if slices.Contains(names, host) || slices.Contains(names, firstLabel) {
			count++
		}
	}
	return count
}

// machineNames returns the known names and addresses of this machine, in lower case and without those of loopback.
func machineNames(c *config.Config) []string {
	hostname, _ := os.Hostname() // A name that cannot be read is not known.
	shortName, _, _ := strings.Cut(strings.ToLower(hostname), ".")
	names := []string{shortName}

	if c.IsPeer() {
		host, _, _ := net.SplitHostPort(c.Redis.Peers.Addresses()[c.Broker.ID])
		names = append(names, host)
	}

	networks, _ := net.InterfaceAddrs()
	for _, network := range networks {
		address, _, _ := strings.Cut(network.String(), "/")
		names = append(names, address)
	}
	return slices.DeleteFunc(names, config.IsLoopback)
}
