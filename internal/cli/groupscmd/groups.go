// Package groupscmd implements korvet groups, with the flags and columns of kafka-consumer-groups.
package groupscmd

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

// groupsFlags are the flags of korvet groups, named as kafka-consumer-groups has them.
type groupsFlags struct {
	broker                                              connection.Flags
	list, describe, resetOffsets, delete, deleteOffsets bool
	create                                              bool // with resetOffsets: the groups must be new
	share                                               bool // with create
	groups                                              []string
	allGroups                                           bool
	topics                                              []string
	allTopics                                           bool
	state, kind                                         cmdline.Filter
	members, offsets, verbose                           bool
	reset                                               resetFlags
	json                                                bool
	timeout                                             time.Duration
}

// resetFlags choose the new offsets of --reset-offsets. Exactly one strategy is set.
type resetFlags struct {
	toEarliest, toLatest, toCurrent bool
	toOffset, shiftBy               int64
	toDatetime, byDuration          string
	fromFile                        string
	dryRun, execute, export         bool
}

// resetStrategies are the flags of which --reset-offsets needs exactly one.
var resetStrategies = []string{"to-earliest", "to-latest", "to-current", "to-offset", "to-datetime", "by-duration",
	"shift-by", "from-file"}

// New returns korvet groups.
func New(e *process.Env) *cobra.Command {
	var f groupsFlags
	cmd := &cobra.Command{
		Use:     "groups",
		Aliases: []string{"group"},
		Short:   "List, create, describe, alter and delete consumer groups",
		Long: "Manage consumer groups. The flag form of kafka-consumer-groups also works: " +
			"korvet groups --describe --group billing.",
		Example: `  korvet groups describe billing
  korvet groups alter billing --topic orders --to-earliest --execute`,
		Args: func(_ *cobra.Command, args []string) error {
			if err := f.parseFilters(args); err != nil {
				return usage.Error(err)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			job, err := f.validate(cmd.Flags().Changed)
			if err != nil {
				return usage.Error(err)
			}
			e.WarnAboutNames("group", f.groups...)
			resets := f.reset.execute && !f.create
			if f.delete || f.deleteOffsets || resets {
				f.broker.Announce(e)
			}
			return f.broker.WithClient(cmd.Context(), "korvet-groups", f.timeout,
				func(ctx context.Context, client *kgo.Client) error {
					return f.run(ctx, client, job,
						printer{out: e.Out, err: e.Err, export: e.DataOut(), json: f.json, verbose: f.verbose})
				})
		},
	}
	f.define(cmd)
	f.reset.define(cmd)
	f.addActions(cmd)
	return cmd
}

func (f *groupsFlags) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	f.broker.Define(flags)
	flags.BoolVar(&f.list, "list", false, "same as 'groups list'")
	flags.BoolVar(&f.describe, "describe", false, "same as 'groups describe'")
	flags.BoolVar(&f.resetOffsets, "reset-offsets", false, "same as 'groups alter'")
	flags.BoolVar(&f.delete, "delete", false, "same as 'groups delete'")
	flags.BoolVar(&f.deleteOffsets, "delete-offsets", false, "same as 'groups delete-offsets'")
	flags.StringArrayVar(&f.groups, "group", nil, "group `name`; repeatable")
	flags.BoolVar(&f.allGroups, "all-groups", false, "select every group")
	flags.StringArrayVar(&f.topics, "topic", nil, "a topic or some of its partitions, as `topic[:0,1]`; repeatable")
	flags.BoolVar(&f.allTopics, "all-topics", false, "reset all partitions of the topics in which the group has an offset")
	flags.VarPF(&f.state, "state", "",
		"show each group's state; list can also filter by it: --state stable,empty").NoOptDefVal = cmdline.FilterOn
	flags.VarPF(&f.kind, "type", "",
		"list each group's type, or filter by it: --type classic,consumer,share,streams").NoOptDefVal = cmdline.FilterOn
	flags.BoolVar(&f.members, "members", false, "describe the members")
	flags.BoolVar(&f.offsets, "offsets", false, "describe offsets and lag (the default)")
	flags.BoolVar(&f.verbose, "verbose", false, "also describe epochs and assignments")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 15*time.Second, "time limit of the command")
}

func (f *resetFlags) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&f.toEarliest, "to-earliest", false, "move to the start of the log")
	flags.BoolVar(&f.toLatest, "to-latest", false, "move to the end of the log")
	flags.BoolVar(&f.toCurrent, "to-current", false, "keep the committed offset, or move to the end if there is none")
	flags.Int64Var(&f.toOffset, "to-offset", 0, "move to this `offset`")
	flags.Int64Var(&f.shiftBy, "shift-by", 0, "move `n` offsets forward, or back if n is negative")
	flags.StringVar(&f.toDatetime, "to-datetime", "",
		"move to this `time`: YYYY-MM-DD[Thh:mm[:ss.sss]], in UTC unless a zone such as +01:00 follows")
	flags.StringVar(&f.byDuration, "by-duration", "",
		"move to the first record within the last `duration`: 36h, 7d or PT1H")
	flags.StringVar(&f.fromFile, "from-file", "",
		"read the new offsets from a CSV `file` of [group,]topic,partition,offset")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only print the new offsets")
	flags.BoolVar(&f.execute, "execute", false, "commit the new offsets; without it, a reset is a dry run")
	flags.BoolVar(&f.export, "export", false, "print the new offsets as CSV for --from-file")
}

func (f *groupsFlags) run(ctx context.Context, client *kgo.Client, job groups.ResetOptions, p printer) error {
	admin := kadm.NewClient(client)
	names := slices.Compact(slices.Sorted(slices.Values(f.groups)))
	if f.list || f.allGroups {
		listed, err := groups.List(ctx, admin, f.kind.Values, f.state.Values)
		if err != nil {
			return err
		}
		if f.list {
			return p.list(listed.Sorted(), f.kind.On, f.state.On)
		}
		names = listed.Groups()
	}
	if f.create {
		if err := groups.CheckNew(ctx, admin, names); err != nil {
			return err
		}
	}
	return f.apply(ctx, client, names, job, p)
}

// apply runs the chosen action on the named groups.
func (f *groupsFlags) apply(
	ctx context.Context, client *kgo.Client, names []string, job groups.ResetOptions, p printer,
) error {
	admin := kadm.NewClient(client)
	switch {
	case f.describe:
		described, err := groups.Describe(ctx, client, names)
		if !f.members && !f.state.On {
			err = errors.Join(err, groups.AddOffsets(ctx, admin, described),
				groups.AddShareOffsets(ctx, client, described))
		}
		return errors.Join(err, p.describe(described, f.members, f.state.On))
	case f.resetOffsets:
		for _, warning := range job.Plan.Match(names) {
			output.Warning(p.err, warning)
		}
		offsets, err := groups.Reset(ctx, client, names, job)
		return errors.Join(err, p.reset(offsets, job, &f.reset, f.allGroups || len(names) > 1))
	case f.delete:
		return p.done(groups.Delete(ctx, admin, names))
	}
	deleted, err := groups.DeleteOffsets(ctx, admin, names[0], job.Selections)
	if deleted == nil {
		return err
	}
	return errors.Join(p.deletedOffsets(deleted), err)
}
