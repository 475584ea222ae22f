package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

// allCommands returns a command and all commands below it.
func allCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

func TestNoTimeoutExpiresAtOnce(t *testing.T) {
	acceptZero := []string{
		"cluster info", "consume", "demo", "get", "migrate", "produce", "topics consume", "topics produce", "tables describe",
		"tables erase", "tables list", "tables misfits", "tables repair", "tables rewrite", "tables verify",
	}

	root := newRoot(&process.Env{Err: &output{}})
	for _, cmd := range allCommands(root) {
		if cmd.Flags().Lookup("timeout") == nil {
			continue
		}
		name := strings.TrimPrefix(cmd.CommandPath(), "korvet ")
		cmd.SetContext(t.Context())

		for value, want := range map[string]bool{"1s": true, "0": slices.Contains(acceptZero, name), "-1s": false} {
			err := cmd.Flags().Set("timeout", value)
			if err != nil && !want {
				continue
			}

			err = root.PersistentPreRunE(cmd, nil)
			if usage.IsError(err) == want {
				t.Errorf("%s --timeout %s: %v", name, value, err)
			}
		}
	}
}
