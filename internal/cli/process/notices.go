package process

import (
	"fmt"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Warn prints a warning on standard error.
func (e *Env) Warn(message string) { output.Warning(e.Err, message) }

// WarnAboutNames reports names of groups or transactional ids that are valid, but probably mistyped.
func (e *Env) WarnAboutNames(kind string, names ...string) {
	for _, name := range names {
		if warning := units.NameWarning(name); warning != "" {
			e.Warn(fmt.Sprintf("%s %q %s", kind, name, warning))
		}
	}
}

// Announce prints on standard error what a destructive command acts on, without any password in the address.
func (e *Env) Announce(kind, address string) {
	fmt.Fprintf(e.Err, "korvet: acting on %s %s\n", kind, escape.Line(redact.Text(address)))
}

// AnnounceRedis is Announce for a command that changes Redis directly.
func (e *Env) AnnounceRedis(r config.Redis) {
	kind := "Redis"
	if r.Peers.Enabled() {
		kind = "cluster"
	}
	e.Announce(kind, r.Name())
}
