package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// action is a subcommand that runs its parent with one action flag set, so that `topics create orders` and
// `topics --create --topic orders` cannot differ.
type action struct {
	use, short, long, example string
	aliases                   []string
	flags                     string    // the parent's flags that apply, besides the common ones
	selected                  *bool     // the action flag
	names                     *[]string // receives the arguments; nil: the parent checks them
}

func (a action) addTo(parent *cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: a.use, Short: a.short, Long: a.long, Example: a.example, Aliases: a.aliases, RunE: parent.RunE,
		Args: func(cmd *cobra.Command, args []string) error {
			*a.selected = true
			if a.names != nil {
				*a.names = append(*a.names, args...)
				args = nil
			}
			return parent.Args(cmd, args)
		},
	}
	names := strings.Fields("bootstrap-server command-config profile tls json timeout " + a.flags)
	for _, flag := range securityFlags {
		names = append(names, flag.name)
	}
	for _, name := range names {
		cmd.Flags().AddFlag(new(*parent.Flags().Lookup(name)))
	}
	parent.AddCommand(cmd)
	return cmd
}

func (f *topicsFlags) addActions(parent *cobra.Command) {
	for _, a := range []action{{
		use: "list", aliases: []string{"ls"}, short: "List topics", selected: &f.list,
		flags: "long",
	}, {
		use: "create TOPIC...", short: "Create topics", selected: &f.create, names: &f.topics,
		flags:   "topic partitions replication-factor table config if-not-exists",
		example: "  korvet topics create orders --partitions 3 --table auto --config retention.ms=1d",
	}, {
		use: "describe [TOPIC...]", short: "Show partitions, offsets and settings; --all shows every effective setting",
		selected: &f.describe, names: &f.topics,
		flags:   "topic all if-exists",
		example: "  korvet topics describe orders --all",
	}, {
		use: "alter TOPIC...", short: "Change settings or add partitions", selected: &f.alter, names: &f.topics,
		flags: "topic partitions table config append-config delete-config if-exists dry-run",
		example: "  korvet topics alter orders --partitions 6 --config max.message.bytes=2MB " +
			"--delete-config retention.ms",
	}, {
		use: "delete TOPIC...", short: "Delete topics and their records", selected: &f.delete, names: &f.topics,
		flags: "topic if-exists dry-run",
	}} {
		a.addTo(parent)
	}
}

func (f *groupsFlags) addActions(parent *cobra.Command) {
	for _, a := range []action{{
		use: "list", aliases: []string{"ls"}, short: "List groups", selected: &f.list,
		flags:   "state type",
		example: "  korvet groups list --state stable,empty",
	}, {
		use: "describe GROUP...", short: "Show offsets and lag, members or state", selected: &f.describe,
		names: &f.groups,
		flags: "group all-groups members offsets state verbose",
	}, {
		use: "alter GROUP...", aliases: []string{"reset-offsets"}, short: "Reset committed offsets",
		selected: &f.resetOffsets, names: &f.groups,
		long: "Reset the committed offsets of groups that have no members. Without --execute, " +
			"only print the new offsets.",
		flags:   "group all-groups topic all-topics dry-run execute export " + strings.Join(resetStrategies, " "),
		example: "  korvet groups alter billing --topic orders:0,1 --by-duration 2h --execute",
	}, {
		use: "delete GROUP...", short: "Delete groups that have no members", selected: &f.delete, names: &f.groups,
		flags: "group all-groups",
	}, {
		use: "delete-offsets GROUP --topic TOPIC", short: "Delete a group's offsets for topics that it no longer reads",
		selected: &f.deleteOffsets, names: &f.groups,
		flags: "group topic",
	}} {
		a.addTo(parent)
	}
	create := action{
		use: "create GROUP... --topic TOPIC", short: "Create groups with initial offsets", selected: &f.resetOffsets,
		names: &f.groups,
		long: "Create groups by committing their first offsets, " +
			"by default at the start of the log.\nA group is also created when its first consumer joins.",
		flags:   "group topic dry-run to-earliest to-latest to-offset to-datetime by-duration",
		example: "  korvet groups create billing --topic orders --to-latest",
	}.addTo(parent)
	create.Flags().BoolVar(&f.share, "share", false, "create share groups, whose members take single records")
	create.PreRunE = func(cmd *cobra.Command, _ []string) error {
		f.create, f.reset.execute = true, !f.reset.dryRun
		switch {
		case len(f.groups) == 0 || len(f.topics) == 0:
			return usageError{errors.New("name the new group and, with --topic, what it will read")}
		case slices.ContainsFunc(resetStrategies, cmd.Flags().Changed):
			return nil
		}
		return cmd.Flags().Set("to-earliest", "true")
	}
}
