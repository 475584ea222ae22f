package provision

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/setup"
)

// AdminProfile is the profile with the administrator's login.
type AdminProfile struct {
	Name    string // empty if none is saved
	Current string // the profile that commands use

	installation *Installation
	hosts        []string
	store        profiles.Store
	asOwner      func(func() error) error
}

// newAdminProfile chooses the profile's name and owner. It fails if the name is taken.
func (i *Installation) newAdminProfile(o setup.Options) (*AdminProfile, error) {
	p := &AdminProfile{
		installation: i, hosts: o.Hosts, store: i.Env.Profiles(), asOwner: func(f func() error) error { return f() },
	}
	if i.Target.Service != nil {
		p.belongToSudoUser()
	}

	var names []string
	err := p.asOwner(func() (err error) {
		names, _ = p.store.Names() // Saving reports a folder that cannot be read.
		p.Current, err = p.store.Current()
		return err
	})
	if err != nil || !o.Kind.Secured() || units.Trim(i.ProfileName) == profiles.None {
		return p, err
	}

	p.Name = cmp.Or(units.Trim(i.ProfileName), strings.Trim(strings.ReplaceAll(o.Hosts[0], ":", "-"), "-"))
	if err := profiles.CheckName(p.Name); err != nil {
		return nil, usage.Errorf("--profile: %w", err)
	}
	if slices.Contains(names, p.Name) {
		return nil, fmt.Errorf("profile %s exists: name a new one with --profile, or run 'korvet profile delete %[1]s'",
			p.Name)
	}
	if o.Kind == setup.Server {
		p.hosts = o.Hosts[:1]
	}
	return p, nil
}

// belongToSudoUser gives the profile to the person behind sudo, whose next commands need no sudo.
func (p *AdminProfile) belongToSudoUser() {
	account, err := user.Lookup(p.installation.Env.Variable("SUDO_USER"))
	if err != nil || os.Geteuid() != 0 {
		return
	}

	uid, _ := strconv.Atoi(account.Uid) // They are numbers on Unix.
	gid, _ := strconv.Atoi(account.Gid)
	p.store = profiles.Open("", account.HomeDir)
	p.asOwner = func(f func() error) error { return asUser(uid, gid, f) }
}

// save makes the profile the current one only if there is none, since scripts may rely on that one.
func (p *AdminProfile) save() error {
	if p.Name == "" {
		return nil
	}

	i := p.installation
	properties := clientconfig.Properties{
		"sasl.mechanism": users.SHA256.String(), "sasl.username": setup.AdminUser, "sasl.password": i.Plan.Password,
	}
	if i.Plan.TrustFile != "" {
		trust, err := filepath.Abs(i.Target.Path(i.Plan.TrustFile))
		if err != nil {
			return err
		}
		properties["ssl.ca.location"] = trust
	}
	profile := profiles.Profile{
		Name: p.Name, Bootstrap: p.Bootstrap(), Protocol: clientconfig.Protocol{TLS: true, SASL: true},
		Properties: properties,
	}

	return p.asOwner(func() error {
		if _, err := p.store.Save(profile); err != nil {
			return fmt.Errorf("save the administrator's profile, or do without it with --profile none: %w", err)
		}
		if p.Current != profiles.None {
			return nil
		}

		p.Current = p.Name
		return p.store.Use(p.Name)
	})
}

// Bootstrap returns the addresses at which clients reach the new brokers.
func (p *AdminProfile) Bootstrap() string {
	broker := &p.installation.Settings.Broker
	port := strconv.Itoa(cmp.Or(broker.AdvertisedPort, broker.Port))

	var addresses []string
	for _, host := range p.hosts {
		addresses = append(addresses, net.JoinHostPort(host, port))
	}
	return strings.Join(addresses, ",")
}
