// Package cmdline has the kinds of subcommands, flags and values that several commands accept.
package cmdline

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/connection"
)

// Action is a subcommand that runs its parent with one action flag set, so that `topics create orders` and
// `topics --create --topic orders` cannot differ.
type Action struct {
	Use, Short, Long, Example string
	Aliases                   []string
	Flags                     string    // the parent's flags that apply, besides the common ones
	Selected                  *bool     // the action flag
	Names                     *[]string // receives the arguments; nil: the parent checks them
}

// AddTo adds the subcommand to a parent whose flags are defined, and returns it.
func (a Action) AddTo(parent *cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: a.Use, Short: a.Short, Long: a.Long, Example: a.Example, Aliases: a.Aliases, RunE: parent.RunE,
		Args: func(cmd *cobra.Command, args []string) error {
			*a.Selected = true
			if a.Names != nil {
				*a.Names = append(*a.Names, args...)
				args = nil
			}
			return parent.Args(cmd, args)
		},
	}
	names := strings.Fields("bootstrap-server command-config profile tls json timeout " + a.Flags)
	names = append(names, connection.SecurityFlagNames()...)
	for _, name := range names {
		cmd.Flags().AddFlag(new(*parent.Flags().Lookup(name)))
	}
	parent.AddCommand(cmd)
	return cmd
}
