// Package location reads hosts and paths as people type them, for settings, flags and client properties. Its errors do
// not repeat the text, which may be a misplaced password.
package location

import (
	"net"
	"net/netip"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
)

var hostName = regexp.MustCompile(`^[\pL\pN_.-]+$`)

// Host removes the padding around a host, and the brackets around an IP address. It does not validate the host.
func Host(text string) string {
	host := units.Trim(text)
	if inner := strings.Trim(host, "[]"); isIP(inner) {
		return inner
	}
	return host
}

// IsHost reports whether text is one name or IP address, without brackets, a scheme or a port.
func IsHost(text string) bool { return isIP(text) || hostName.MatchString(text) }

// isIP also checks the zone, which for netip is any text, including "eth0]:9092".
func isIP(text string) bool {
	ip, err := netip.ParseAddr(text)
	return err == nil && (ip.Zone() == "" || hostName.MatchString(ip.Zone()))
}

// IsWildcard reports whether a host stands for all interfaces.
func IsWildcard(host string) bool {
	ip, _ := netip.ParseAddr(host) // A name is no wildcard.
	return ip.WithZone("").Unmap().IsUnspecified()
}

// WithPort adds a port to an address that has none.
func WithPort(address, port string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), port)
}

// WithoutScheme turns scheme://host:port/ into host:port. It leaves a URL with credentials for validation to refuse.
func WithoutScheme(address string) string {
	if _, rest, ok := strings.Cut(address, "://"); ok && !strings.Contains(rest, "@") {
		address = rest
	}
	return strings.TrimRight(address, "/")
}

// HostOf returns the host of an address that may have a scheme and a port.
func HostOf(address string) string {
	host, _, _ := net.SplitHostPort(WithPort(WithoutScheme(address), "0")) // An invalid address has no host.
	return host
}
