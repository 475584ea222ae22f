// Package process holds what a command gets from its process: variables, arguments and standard streams.
package process

import (
	"io"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/setup"
)

// Env holds the process's environment and standard streams.
type Env struct {
	Vars     []string // environment variables
	Settings []string // --korvet.* flags
	Args     []string // the rest of the command line
	In       io.Reader
	Out      io.Writer // standard output, with control characters escaped
	RawOut   io.Writer // standard output as it is
	Err      io.Writer

	ServiceFile string                // the installed service's settings; empty: none
	serviceVars int                   // how many variables at the end of Vars are the service's
	Service     func() *setup.Service // finds the installed service, or returns nil
	HTTPPort    string                // of a broker that cannot say where its HTTP port is
}

// Variable returns the value of an environment variable, or "" if it is not set.
func (e *Env) Variable(name string) string {
	for _, v := range e.Vars {
		if value, ok := strings.CutPrefix(v, name+"="); ok {
			return value
		}
	}
	return ""
}

// OwnVars returns Vars without those that AddServiceVariables has added.
func (e *Env) OwnVars() []string { return e.Vars[:len(e.Vars)-e.serviceVars] }

// Profiles returns the user's profiles. Their place follows from Vars only, so that tests can choose it.
func (e *Env) Profiles() profiles.Store {
	return profiles.Open(e.Variable("XDG_CONFIG_HOME"), e.Variable("HOME"))
}

// SelectedProfile returns the name of the profile that applies without --profile, or profiles.None.
func (e *Env) SelectedProfile() (string, error) {
	if name := units.Trim(e.Variable(config.ProfileVariable)); name != "" {
		return name, nil
	}
	return e.Profiles().Current()
}

// DataOut is standard output for data that will be read back. It is escaped only on a terminal.
func (e *Env) DataOut() io.Writer {
	if output.IsTerminal(e.RawOut) {
		return e.Out
	}
	return e.RawOut
}
