package process

import (
	"fmt"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/units"
)

func (e *Env) Warn(message string) { output.Warning(e.Err, message) }

// WarnAboutNames reports names of groups or transactional ids that are valid, but probably mistyped.
func (e *Env) WarnAboutNames(kind string, names ...string) {
	for _, name := range names {
		if warning := units.NameWarning(name); warning != "" {
			e.Warn(fmt.Sprintf("%s %q %s", kind, name, warning))
		}
	}
}

func (e *Env) Announce(kind, address string) {
	fmt.Fprintf(e.Err, "korvet: acting on %s %s\n", kind, escape.Line(redact.Text(address)))
}

// AnnounceRedis is announce for a command that changes Redis directly.
func (e *Env) AnnounceRedis(r config.Redis) {
	kind := "Redis"
	if r.Peers.Enabled() {
		kind = "cluster"
	}
	e.Announce(kind, r.Name())
}
