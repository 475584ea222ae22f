package cli

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/groups"
)

// groupsFlags are the flags of korvet groups, named as kafka-consumer-groups has them.
type groupsFlags struct {
	connectionFlags
	list, describe, resetOffsets, delete, deleteOffsets bool
	groups                                              []string
	allGroups                                           bool
	topics                                              []string
	allTopics                                           bool
	state, kind                                         filter
	members, offsets, verbose                           bool
	reset                                               resetFlags
	json                                                bool
	timeout                                             time.Duration
}

// resetFlags say where --reset-offsets goes. Exactly one of the ways is set.
type resetFlags struct {
	toEarliest, toLatest, toCurrent bool
	toOffset, shiftBy               int64
	toDatetime, byDuration          string
	fromFile                        string
	dryRun, execute, export         bool
}

// resetWays are the flags of which --reset-offsets needs one.
var resetWays = []string{"to-earliest", "to-latest", "to-current", "to-offset", "to-datetime", "by-duration", "shift-by", "from-file"}

func newGroups(e *env) *cobra.Command {
	var f groupsFlags
	cmd := &cobra.Command{
		Use:   "groups --list|--describe|--reset-offsets|--delete|--delete-offsets",
		Short: "List, describe, reset and delete consumer groups",
		Example: `  korvet groups --list --state
  korvet groups --describe --group billing
  korvet groups --reset-offsets --group billing --topic orders:0,1 --to-datetime 2026-01-31T08:00:00.000+01:00 --execute
  korvet groups --delete --group billing`,
		Args: func(_ *cobra.Command, args []string) error {
			if err := f.takeFilters(args); err != nil {
				return usageError{err}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			job, err := f.validate(cmd.Flags().Changed)
			if err != nil {
				return usageError{err}
			}
			return f.run(cmd.Context(), job, groupsPrinter{out: e.out, err: e.err, export: e.dataOut(), json: f.json, verbose: f.verbose})
		},
	}
	f.define(cmd)
	f.reset.define(cmd)
	return cmd
}

func (f *groupsFlags) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	f.connectionFlags.define(flags)
	flags.BoolVar(&f.list, "list", false, "list all groups")
	flags.BoolVar(&f.describe, "describe", false, "describe groups: offsets and lag, --members or --state")
	flags.BoolVar(&f.resetOffsets, "reset-offsets", false, "set the committed offsets of groups without members")
	flags.BoolVar(&f.delete, "delete", false, "delete groups without members, with their offsets")
	flags.BoolVar(&f.deleteOffsets, "delete-offsets", false, "delete a group's committed offsets of topics nobody in it subscribes to")
	flags.StringArrayVar(&f.groups, "group", nil, "`name` of a group; repeated for several")
	flags.BoolVar(&f.allGroups, "all-groups", false, "all groups")
	flags.StringArrayVar(&f.topics, "topic", nil, "`topic[:0,1]`, all partitions or those; repeated for several")
	flags.BoolVar(&f.allTopics, "all-topics", false, "with --reset-offsets: all partitions the group has committed")
	flags.VarPF(&f.state, "state", "", "with --list the groups' states, or only groups in these: --state stable,empty; with --describe the group's state").NoOptDefVal = filterOn
	flags.VarPF(&f.kind, "type", "", "with --list the groups' types, or only groups of these: --type classic,consumer").NoOptDefVal = filterOn
	flags.BoolVar(&f.members, "members", false, "with --describe: the members")
	flags.BoolVar(&f.offsets, "offsets", false, "with --describe: offsets and lag, as without it")
	flags.BoolVar(&f.verbose, "verbose", false, "with --describe: epochs, and the members' partitions")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 15*time.Second, "how long all may take")
}

func (f *resetFlags) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&f.toEarliest, "to-earliest", false, "reset to the log's start")
	flags.BoolVar(&f.toLatest, "to-latest", false, "reset to the log's end")
	flags.BoolVar(&f.toCurrent, "to-current", false, "reset to what is committed, or the log's end where nothing is")
	flags.Int64Var(&f.toOffset, "to-offset", 0, "reset to an `offset`")
	flags.Int64Var(&f.shiftBy, "shift-by", 0, "go `n` records forward, or back where it is negative")
	flags.StringVar(&f.toDatetime, "to-datetime", "", "reset to the first record from a `time` on: YYYY-MM-DD[Thh:mm[:ss.sss]], UTC or with a zone as +01:00")
	flags.StringVar(&f.byDuration, "by-duration", "", "reset to the first record of the last `duration`: 36h, 7d or PT1H")
	flags.StringVar(&f.fromFile, "from-file", "", "reset as a CSV `file` says, a partition a line: topic,partition,offset or group,topic,partition,offset")
	flags.BoolVar(&f.dryRun, "dry-run", false, "with --reset-offsets: only show, the default")
	flags.BoolVar(&f.execute, "execute", false, "with --reset-offsets: do it")
	flags.BoolVar(&f.export, "export", false, "with --reset-offsets: print CSV for --from-file")
}

func (f *groupsFlags) run(ctx context.Context, job groups.ResetOptions, p groupsPrinter) error {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	client, err := f.connect(ctx, "korvet-groups")
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	names := slices.Compact(slices.Sorted(slices.Values(f.groups)))
	if f.list || f.allGroups {
		listed, err := groups.List(ctx, admin, f.kind.values, f.state.values)
		if err != nil {
			return err
		}
		if f.list {
			return p.list(listed.Sorted(), f.kind.on, f.state.on)
		}
		names = listed.Groups()
	}
	return f.apply(ctx, admin, names, job, p)
}

// apply runs the chosen action on the named groups.
func (f *groupsFlags) apply(ctx context.Context, admin *kadm.Client, names []string, job groups.ResetOptions, p groupsPrinter) error {
	switch {
	case f.describe:
		described, err := groups.Describe(ctx, admin, names)
		if !f.members && !f.state.on {
			err = errors.Join(err, groups.AddOffsets(ctx, admin, described))
		}
		return errors.Join(err, p.describe(described, f.members, f.state.on))
	case f.resetOffsets:
		for _, warning := range job.Plan.Match(names) {
			printWarning(p.err, warning)
		}
		offsets, err := groups.Reset(ctx, admin, names, job)
		return errors.Join(err, p.reset(offsets, &f.reset, f.allGroups || len(names) > 1))
	case f.delete:
		return p.done(groups.Delete(ctx, admin, names))
	}
	deleted, err := groups.DeleteOffsets(ctx, admin, names[0], job.Selections)
	if deleted == nil {
		return err
	}
	return errors.Join(p.deletedOffsets(deleted), err)
}
