// Package setup writes the files of a new installation, for korvet init.
//
// NewPlan turns the user's choices into a list of files, without touching the disk. Target.Write creates them, and
// replaces none. A machine's folder has these files, and works wherever it is copied:
//
//	korvet.yml
//	tls/       the broker's certificate and key, and the authority's certificate
//	secrets/   a file for each secret
//
// The administrator's folder, admin/, has the authority's key and the administrator's password. No broker needs it.
package setup

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Kind is the kind of an installation.
type Kind string

// The kinds. Each has the settings of the one before, except that only a laptop is limited to loopback.
const (
	Laptop  Kind = "laptop"
	Server  Kind = "server"
	Cluster Kind = "cluster"
)

// ParseKind accepts a kind's name in any case.
func ParseKind(text string) (Kind, error) {
	kind := Kind(strings.ToLower(units.Trim(text)))
	if !slices.Contains([]Kind{Laptop, Server, Cluster}, kind) {
		return "", fmt.Errorf("%q is none of %s, %s and %s", text, Laptop, Server, Cluster)
	}
	return kind, nil
}

// Secured reports whether clients need TLS and a login.
func (k Kind) Secured() bool { return k != Laptop }

// Options are the user's choices.
type Options struct {
	Kind Kind
	// Hosts are a server's names, of which it advertises the first, or a cluster's machines.
	Hosts []string
	// Certificates are the user's own. Without any, a new authority issues them.
	Certificates OwnCertificates
	Records      Retention
	Rows         Retention // 0: as long as the records
	// Settings replace those of the kind, or are added to them. Their names begin with "korvet.".
	Settings []Setting
	// Service selects the folders of the packages' service.
	Service bool
	Now     time.Time
}

// dnsLabel is one part of a host name (RFC 1123). That is narrower than a host in a setting, because Java's clients refuse
// to verify a certificate for any other name. A host also names a folder.
var dnsLabel = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

const maxHostBytes = 253

func isHostName(host string) bool {
	labels := strings.Split(host, ".")
	isWellFormed := !slices.ContainsFunc(labels, func(label string) bool { return !dnsLabel.MatchString(label) })
	looksLikeAddress := strings.Trim(labels[len(labels)-1], "0123456789") == ""
	return isWellFormed && !looksLikeAddress && len(host) <= maxHostBytes
}

// ParseHosts reads a list of host names and IP addresses.
func ParseHosts(text string) (hosts []string, _ error) {
	for _, given := range units.SplitList(text) {
		host := strings.TrimSuffix(strings.ToLower(location.Host(given)), ".")
		ip, notIP := netip.ParseAddr(host)
		if notIP == nil {
			host = ip.String()
		}

		switch {
		case strings.Contains(host, "_"):
			return nil, fmt.Errorf("%q has an underscore, which Java's clients refuse: give a name of letters, digits and hyphens", given)
		case notIP != nil && !isHostName(host), ip.Zone() != "":
			return nil, fmt.Errorf("%q is not a host name in ASCII or an IP address, without a scheme or port", given)
		case location.IsWildcard(host):
			return nil, fmt.Errorf("clients cannot connect to %s: give a name or address of the machine", host)
		case slices.Contains(hosts, host):
			return nil, fmt.Errorf("%s is listed twice", host)
		}
		hosts = append(hosts, host)
	}

	if len(hosts) == 0 {
		return nil, errors.New("name at least one host")
	}
	return hosts, nil
}

// ParseMachines reads the machines of a cluster.
func ParseMachines(text string) ([]string, error) {
	machines, err := ParseHosts(text)
	if err != nil {
		return nil, err
	}

	if !slices.Contains([]int{3, 5, 7}, len(machines)) {
		return nil, fmt.Errorf("a cluster has 3, 5 or 7 machines, not %d", len(machines))
	}
	if slices.Contains(machines, AdminFolder) {
		return nil, fmt.Errorf("the folder %s is the administrator's: give that machine's full name", AdminFolder)
	}
	return machines, nil
}
