package groupscmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

func (f *groupsFlags) addActions(parent *cobra.Command) {
	for _, a := range []cmdline.Action{{
		Use: "list", Aliases: []string{"ls"}, Short: "List groups", Selected: &f.list,
		Flags:   "state type",
		Example: "  korvet groups list --state stable,empty",
	}, {
		Use: "describe GROUP...", Short: "Show offsets and lag, members or state", Selected: &f.describe,
		Names: &f.groups,
		Flags: "group all-groups members offsets state verbose",
		Example: `  korvet groups describe billing
  korvet groups describe --all-groups --members`,
	}, {
		Use: "alter GROUP...", Aliases: []string{"reset-offsets"}, Short: "Reset committed offsets",
		Selected: &f.resetOffsets, Names: &f.groups,
		Long: "Reset the committed offsets of groups that have no members. Without --execute, " +
			"only print the new offsets.",
		Flags:   "group all-groups topic all-topics dry-run execute export " + strings.Join(resetStrategies, " "),
		Example: "  korvet groups alter billing --topic orders:0,1 --by-duration 2h --execute",
	}, {
		Use: "delete GROUP...", Short: "Delete groups that have no members", Selected: &f.delete, Names: &f.groups,
		Flags:   "group all-groups",
		Example: "  korvet groups delete billing",
	}, {
		Use: "delete-offsets GROUP --topic TOPIC", Short: "Delete a group's offsets for topics that it no longer reads",
		Selected: &f.deleteOffsets, Names: &f.groups,
		Flags:   "group topic",
		Example: "  korvet groups delete-offsets billing --topic orders",
	}} {
		a.AddTo(parent)
	}
	create := cmdline.Action{
		Use: "create GROUP... --topic TOPIC", Short: "Create groups with initial offsets", Selected: &f.resetOffsets,
		Names: &f.groups,
		Long: "Create groups by committing their first offsets, " +
			"by default at the start of the log.\nA group is also created when its first consumer joins.",
		Flags:   "group topic dry-run to-earliest to-latest to-offset to-datetime by-duration",
		Example: "  korvet groups create billing --topic orders --to-latest",
	}.AddTo(parent)
	create.Flags().BoolVar(&f.share, "share", false, "create share groups, whose members take single records")
	create.PreRunE = func(cmd *cobra.Command, _ []string) error {
		f.create, f.reset.execute = true, !f.reset.dryRun
		switch {
		case len(f.groups) == 0 || len(f.topics) == 0:
			return usage.Errorf("name the new group and, with --topic, what it will read")
		case slices.ContainsFunc(resetStrategies, cmd.Flags().Changed):
			return nil
		}
		return cmd.Flags().Set("to-earliest", "true")
	}
}
