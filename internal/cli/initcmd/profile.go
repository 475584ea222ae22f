package initcmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/setup"
)

// adminProfile is the profile with the administrator's login.
type adminProfile struct {
	installation *installation
	hosts        []string
	name         string // empty if none is saved
	store        profiles.Store
	asOwner      func(func() error) error
	current      string // the profile that commands use
}

// newAdminProfile chooses the profile's name and owner. It fails if the name is taken.
func (i *installation) newAdminProfile(o setup.Options) (*adminProfile, error) {
	p := &adminProfile{installation: i, hosts: o.Hosts, store: i.env.Profiles(), asOwner: func(f func() error) error { return f() }}
	if i.target.Service != nil {
		p.belongToSudoUser()
	}

	var names []string
	err := p.asOwner(func() (err error) {
		names, _ = p.store.Names() // Saving reports a folder that cannot be read.
		p.current, err = p.store.Current()
		return err
	})
	if err != nil || !o.Kind.Secured() || units.Trim(i.profile) == profiles.None {
		return p, err
	}

	p.name = cmp.Or(units.Trim(i.profile), strings.Trim(strings.ReplaceAll(o.Hosts[0], ":", "-"), "-"))
	if err := profiles.CheckName(p.name); err != nil {
		return nil, usage.Errorf("--profile: %w", err)
	}
	if slices.Contains(names, p.name) {
		return nil, fmt.Errorf("profile %s exists: name a new one with --profile, or run 'korvet profile delete %[1]s'", p.name)
	}
	if o.Kind == setup.Server {
		p.hosts = o.Hosts[:1]
	}
	return p, nil
}

// belongToSudoUser gives the profile to the person behind sudo, whose next commands need no sudo.
func (p *adminProfile) belongToSudoUser() {
	account, err := user.Lookup(p.installation.env.Variable("SUDO_USER"))
	if err != nil || os.Geteuid() != 0 {
		return
	}

	uid, _ := strconv.Atoi(account.Uid) // They are numbers on Unix.
	gid, _ := strconv.Atoi(account.Gid)
	p.store = profiles.Open("", account.HomeDir)
	p.asOwner = func(f func() error) error { return asUser(uid, gid, f) }
}

// save makes the profile the current one only if there is none, since scripts may rely on that one.
func (p *adminProfile) save() error {
	if p.name == "" {
		return nil
	}

	i := p.installation
	properties := clientconfig.Properties{
		"sasl.mechanism": users.SHA256.String(), "sasl.username": setup.AdminUser, "sasl.password": i.plan.Password,
	}
	if i.plan.TrustFile != "" {
		trust, err := filepath.Abs(i.target.Path(i.plan.TrustFile))
		if err != nil {
			return err
		}
		properties["ssl.ca.location"] = trust
	}
	profile := profiles.Profile{
		Name: p.name, Bootstrap: p.bootstrap(), Protocol: clientconfig.Protocol{TLS: true, SASL: true}, Properties: properties,
	}

	return p.asOwner(func() error {
		if _, err := p.store.Save(profile); err != nil {
			return fmt.Errorf("save the administrator's profile, or do without it with --profile none: %w", err)
		}
		if p.current != profiles.None {
			return nil
		}

		p.current = p.name
		return p.store.Use(p.name)
	})
}

func (p *adminProfile) bootstrap() string {
	broker := &p.installation.settings.Broker
	port := strconv.Itoa(cmp.Or(broker.AdvertisedPort, broker.Port))

	var addresses []string
	for _, host := range p.hosts {
		addresses = append(addresses, net.JoinHostPort(host, port))
	}
	return strings.Join(addresses, ",")
}

// asUser lets root call f with another user's rights, in the whole process. Files then belong to that user, and a link in
// that user's folders cannot lead to a file that only root may write. For anyone else it just calls f.
func asUser(uid, gid int, f func() error) (err error) {
	if os.Geteuid() != 0 || uid == 0 {
		return f()
	}

	ownGID := os.Getegid()
	ownGroups, err := syscall.Getgroups()
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, syscall.Seteuid(0), syscall.Setegid(ownGID), syscall.Setgroups(ownGroups))
	}()

	if err := errors.Join(syscall.Setgroups(groupsOf(uid)), syscall.Setegid(gid), syscall.Seteuid(uid)); err != nil {
		return fmt.Errorf("act as user %d: %w", uid, err)
	}
	return f()
}

// groupsOf returns none if they cannot be read, which only takes rights away.
func groupsOf(uid int) (gids []int) {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return nil
	}

	ids, _ := account.GroupIds()
	for _, id := range ids {
		gid, _ := strconv.Atoi(id) // They are numbers on Unix.
		gids = append(gids, gid)
	}
	return gids
}
