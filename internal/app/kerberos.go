package app

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/mapping"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/gssapi"
	"github.com/korvet-io/korvet/internal/security/krbclient"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	keytabCheckInterval = time.Second
	keytabSetting       = "korvet.broker.sasl.kerberos.keytab-file"
)

// kerberos is the mechanism GSSAPI of all listeners.
type kerberos struct {
	*process
	keys      *gssapi.Keys
	mechanism security.Mechanism
}

// newKerberos returns nil if no listener offers GSSAPI.
func newKerberos(p *process) (*kerberos, error) {
	c := p.cfg.Login.Kerberos
	listeners := slices.DeleteFunc(servedListeners(&p.cfg), func(l config.Listener) bool {
		return !slices.Contains(l.SASL.Names(), security.GSSAPIMechanism)
	})
	if len(listeners) == 0 {
		return nil, nil
	}

	keys, err := gssapi.LoadKeys(c.KeytabFile, c.ServiceName)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", keytabSetting, err)
	}
	rules, err := mapping.ParseKerberosRules(c.Rules)
	if err != nil {
		return nil, fmt.Errorf("korvet.broker.sasl.kerberos.principal-to-local-rules %w", err)
	}
	realm, err := defaultRealm(c, keys)
	if err != nil {
		return nil, err
	}

	p.log.Info("accepting Kerberos tickets", "keys", keys.String(), "default_realm", realm)
	for _, l := range listeners {
		if !keys.HasHost(l.AdvertisedHost) {
			p.log.Warn("the keytab has no key for the advertised host, for which clients ask for tickets",
				"listener", listenerLabel(l.Name), "keytab", c.KeytabFile, "missing", c.ServiceName+"/"+l.AdvertisedHost)
		}
	}

	options := gssapi.ServerOptions{Keys: keys, Rules: rules, DefaultRealm: realm, ClockSkew: c.ClockSkew, Now: time.Now}
	return &kerberos{p, keys, gssapi.Server(options)}, nil
}

func defaultRealm(c config.Kerberos, keys *gssapi.Keys) (string, error) {
	if c.DefaultRealm != "" {
		return c.DefaultRealm, nil
	}

	realm, err := krbclient.DefaultRealm()
	if err != nil {
		return "", fmt.Errorf("%w: correct that, or set korvet.broker.sasl.kerberos.default-realm", err)
	}
	return cmp.Or(realm, keys.Realm()), nil
}

// followKeytab keeps the keys current until ctx ends.
func (k *kerberos) followKeytab(ctx context.Context) {
	reported := k.keys.String()
	failing := false
	for ctx.Err() == nil {
		err := k.keys.Reload()
		if err != nil && !failing {
			k.log.Warn("cannot reload the keytab: the previous keys stay in use", "error", err)
		}
		failing = err != nil
		k.metrics.Logins.Keytab(failing)

		if current := k.keys.String(); current != reported {
			k.log.Info("reloaded the keytab", "keys", current)
			reported = current
		}
		wait.Sleep(ctx, keytabCheckInterval)
	}
}
