package connection

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/config/units"
)

// namesProfile reports whether --profile selects one. As a flag, it takes precedence over the environment.
func (f *Flags) namesProfile() bool {
	return f.ProfileName != "" && units.Trim(f.ProfileName) != profiles.None
}

// applyProfile fills in what the flags, the environment and --command-config have left open. A profile that --profile
// does not name is ignored if they name other brokers, so that its login is not sent to another cluster.
func (f *Flags) applyProfile(e *process.Env) (err error) {
	name := units.Trim(f.ProfileName)
	if name == "" && f.prefix == "" && !f.Saving {
		name, err = e.SelectedProfile()
	}
	if name == "" || name == profiles.None || err != nil {
		return err
	}
	p, err := e.Profiles().Load(name, e.Warn)
	switch optional := f.Named && !f.namesProfile(); {
	case err != nil && optional:
		e.Warn(fmt.Sprintf("connecting without a profile: %v", err))
		return nil
	case err != nil:
		return err
	case optional && !shareBroker(f.Bootstrap, p.Bootstrap):
		f.ignoredProfile = name
		return nil
	case !f.Named:
		f.Bootstrap, f.Named = p.Bootstrap, true
	}
	f.profile = &p
	if f.commandConfig == "" {
		f.Properties = maps.Clone(p.Properties)
	} else if f.Properties[clientconfig.RegistryURL] == "" { // the file replaces the profile's TLS settings and login
		f.Properties[clientconfig.RegistryURL] = p.Properties[clientconfig.RegistryURL]
	}
	return nil
}

// withholdsLogin reports whether the login comes from a profile that --profile does not name, and which does not know
// the host of a registry.
func (f *Flags) withholdsLogin(registry *url.URL) bool {
	if f.profile == nil || f.HasSecurity() || !f.Protocol.SASL {
		return false
	}
	known := SeedBrokers(f.profile.Bootstrap + "," + f.profile.Properties[clientconfig.RegistryURL])
	return !slices.ContainsFunc(known, func(address string) bool {
		address, _, _ = strings.Cut(address, "/")
		return canonicalHost(address) == canonicalHost(registry.Host)
	})
}

// variable returns the value of an address variable, unless --profile overrides it.
func (f *Flags) variable(e *process.Env, name string) string {
	if f.namesProfile() {
		return ""
	}
	return e.Variable(name)
}

// Announce prints on standard error which cluster a destructive command acts on.
func (f *Flags) Announce(e *process.Env) { f.AnnounceAt(e, "cluster", f.Bootstrap) }

// AnnounceAt is Announce for another address of the cluster, such as its registry's.
func (f *Flags) AnnounceAt(e *process.Env, kind, address string) {
	switch {
	case f.Invalid != nil:
		return
	case f.profile != nil:
		address += " (profile " + f.profile.Name + ")"
	}
	e.Announce(kind, address)
}
