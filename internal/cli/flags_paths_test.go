package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/process"
)

func TestEveryPathFlagExpandsTheHomeDirectory(t *testing.T) {
	t.Setenv("HOME", "/home/ann")
	for commands := []*cobra.Command{newRoot(&process.Env{})}; len(commands) > 0; commands = commands[1:] {
		cmd := commands[0]
		commands = append(commands, cmd.Commands()...)

		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			lastWord := f.Name[strings.LastIndex(f.Name, "-")+1:]
			isPath := lastWord == "file" || lastWord == "dir" || lastWord == "config"
			isURL := f.Name == "recovery-file" // It names an object in the store.
			if !isPath || isURL || f.Value.Type() != "string" {
				return
			}
			if err := f.Value.Set("~/x"); err != nil || f.Value.String() != "/home/ann/x" {
				t.Errorf("%s --%s: %q, %v", cmd.CommandPath(), f.Name, f.Value, err)
			}
		})
	}
}
