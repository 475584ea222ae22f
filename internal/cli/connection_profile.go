package cli

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/units"
)

// namesProfile reports whether --profile selects one. As a flag, it takes precedence over the environment.
func (f *connectionFlags) namesProfile() bool {
	return f.profileName != "" && units.Trim(f.profileName) != profiles.None
}

// applyProfile fills in what the flags, the environment and --command-config have left open. A profile that --profile
// does not name is ignored if they name other brokers, so that its login is not sent to another cluster.
func (f *connectionFlags) applyProfile(e *env) (err error) {
	name := units.Trim(f.profileName)
	if name == "" && f.prefix == "" && !f.saving {
		name, err = e.selectedProfile()
	}
	if name == "" || name == profiles.None || err != nil {
		return err
	}
	p, err := e.profiles().Load(name, e.warn)
	switch optional := f.named && !f.namesProfile(); {
	case err != nil && optional:
		e.warn(fmt.Sprintf("connecting without a profile: %v", err))
		return nil
	case err != nil:
		return err
	case optional && !shareBroker(f.bootstrap, p.Bootstrap):
		f.ignoredProfile = name
		return nil
	case !f.named:
		f.bootstrap, f.named = p.Bootstrap, true
	}
	f.profile = &p
	if f.commandConfig == "" {
		f.properties = maps.Clone(p.Properties)
	} else if f.properties[clientconfig.RegistryURL] == "" { // the file replaces the profile's TLS settings and login
		f.properties[clientconfig.RegistryURL] = p.Properties[clientconfig.RegistryURL]
	}
	return nil
}

// withholdsLogin reports whether the login comes from a profile that --profile does not name, and which does not know
// the host of a registry.
func (f *connectionFlags) withholdsLogin(registry *url.URL) bool {
	if f.profile == nil || f.hasSecurity() || !f.protocol.SASL {
		return false
	}
	known := seedBrokers(f.profile.Bootstrap + "," + f.profile.Properties[clientconfig.RegistryURL])
	return !slices.ContainsFunc(known, func(address string) bool {
		address, _, _ = strings.Cut(address, "/")
		return canonicalHost(address) == canonicalHost(registry.Host)
	})
}

// variable returns the value of an address variable, unless --profile overrides it.
func (f *connectionFlags) variable(e *env, name string) string {
	if f.namesProfile() {
		return ""
	}
	return variable(e.vars, name)
}

// announce prints on standard error which cluster a destructive command acts on.
func (f *connectionFlags) announce(e *env) { f.announceAt(e, "cluster", f.bootstrap) }

func (f *connectionFlags) announceAt(e *env, kind, address string) {
	switch {
	case f.invalid != nil:
		return
	case f.profile != nil:
		address += " (profile " + f.profile.Name + ")"
	}
	e.announce(kind, address)
}

// announceRedis is announce for a command that changes Redis directly.
func (e *env) announceRedis(r config.Redis) {
	kind := "Redis"
	if r.Peers.Enabled() {
		kind = "cluster"
	}
	e.announce(kind, r.Name())
}

func (e *env) announce(kind, address string) {
	fmt.Fprintf(e.err, "korvet: acting on %s %s\n", kind, escape.Line(redact.Text(address)))
}
