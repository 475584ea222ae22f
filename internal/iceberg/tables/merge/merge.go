package merge

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/clustering"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Rules determines which data files are rewritten, and how.
type Rules struct {
	TargetBytes int64            // the approximate size of a data file
	MinFiles    int              // this many adjacent small files are merged even below TargetBytes
	MaxBytes    int64            // approximate input limit of one Run, which takes at least one group
	Options     datafile.Options // for the new files; typed columns come from the table
	// MaxLightFiles is how many adjacent files of a light partition stay unmerged, even with RepairOnly. 0 treats light
	// partitions like others.
	MaxLightFiles int
	// Crowded also selects MinFiles adjacent small files of one size class, even with RepairOnly.
	Crowded bool
	// SplitHeads lets a trim write the oldest rows that stay to a file or span of their own.
	SplitHeads bool
	// Throttle limits the upload rate of a new data file. It may be nil.
	Throttle func(ctx context.Context, r io.Reader) io.Reader
	// Yield is called between files. If it returns true, Run commits what it has rewritten and leaves the rest. It
	// may be nil.
	Yield func() bool
	// Skip holds the locations of files that are left as they are: see scan.UnreadableError.
	Skip map[string]bool
	// Part restricts Run to the files on one side of the log start.
	Part Part
	// RepairOnly restricts Run to files that give wrong query results: outdated files, files that need a backfill,
	// and those selected by Trim.
	RepairOnly bool
	// Sparse also selects the files of a compacted table in which many rows are dead, even with RepairOnly.
	Sparse bool
	// Admit waits until one more group of a Bloated table may be rewritten with the given memory. Such groups then run
	// concurrently. If it is nil, they run in turn like those of other tables.
	Admit func(ctx context.Context, bytes int64) (release func(), err error)
	// Trim names the partitions whose files with rows below the table's start are rewritten for that reason alone.
	Trim map[int32]bool
	// RewriteUntil also selects the files up to that sequence number, even with RepairOnly. See Rewriter.
	RewriteUntil int64
	// PurgeUntil also selects the files up to that sequence number that have deleted rows, however few.
	PurgeUntil int64
	// Erasing selects only the files that have rows which readers skip, up to the sequence number EraseUntil.
	Erasing    bool
	EraseUntil int64
	// Typed says that rows get typed columns, within Limits and with the Declared types by field.
	Typed    bool
	Limits   typedcolumns.Limits
	Declared []topicconfig.Declaration
	Format   typedcolumns.Format
	Cluster  ClusterRules
	// Reviews lets the counts of a typed table change its types. Set it only if the table has all records of its topic.
	// A live table also counts the others, and the two would undo each other's changes.
	Reviews bool
	// DropValues rewrites the files below the log start without the raw values that their typed columns hold, even with
	// RepairOnly.
	DropValues bool
}

// Result says what one call of Run has done.
type Result struct {
	Files int   // the number of replaced files
	Bytes int64 // the size of the new files
	More  bool  // more files need a repair or a merge
	// Backfills means that the replaced files have lacked values.
	Backfills bool
}

// Run rewrites a bounded number of files in one snapshot, keeping every record at or above the table's starts. It
// selects small adjacent files, files with deleted rows, outdated files, and files to backfill or to cluster. Schema
// changes are separate commits before and after it. Appends may run concurrently. With nothing to do it returns base.
// It holds a few pages of each open file and one row group in memory, and for clustering also the runs of one pass.
//
// With an error the state is nil, although the Result may count files that were replaced before it.
func Run(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, r Rules,
) (*tables.State, Result, error) {
	if err := base.CheckFence(fence); err != nil {
		return nil, Result{}, fmt.Errorf("merge files of table: %w", err)
	}

	s, m, err := mergeAndEvolve(ctx, t, base, fence, &r)
	if err != nil {
		return nil, m, fmt.Errorf("merge files of table: %w", err)
	}
	return s, m, nil
}

// mergeAndEvolve rewrites files once, and commits the pending schema changes before and after that. If the rewrite
// finds values that need other columns, it commits those columns and starts again.
func mergeAndEvolve(
	ctx context.Context, t *tables.Table, s *tables.State, fence int64, r *Rules,
) (_ *tables.State, m Result, err error) {
	if !r.Typed {
		return mergeStep(ctx, t, s, fence, rewrite.FixedColumns(s), r)
	}

	set := r.columnsOf(s)
	set.Declare(r.Declared)

	// A set's Version is 0 until its columns differ from the table's. Each turn first commits such a difference. The
	// loop ends after the turn that follows a committed rewrite, or when a step changes neither files nor columns.
	for {
		s, err = evolveColumns(ctx, t, s, fence, set, r.Options)
		if err != nil || m.Files > 0 {
			return s, m, err
		}

		set = r.columnsOf(s)
		if r.Reviews {
			if err := Review(ctx, t, s, set, nil); err != nil {
				return nil, m, err
			}
			if set.Version() > 0 {
				continue
			}
		}

		s, m, err = mergeStep(ctx, t, s, fence, rewrite.LearningColumns(s, set), r)
		nothingToDo := m.Files == 0 && set.Version() == 0
		if err != nil || nothingToDo {
			return s, m, err
		}
		if m.Files > 0 {
			set = r.columnsOf(s)
		}
	}
}

// mergeStep rewrites and commits a bounded part of the plan. It commits nothing if the values turn out to need other
// columns.
func mergeStep(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, columns rewrite.Columns, rules *Rules,
) (_ *tables.State, m Result, err error) {
	files, err := t.Files(ctx, base)
	if err != nil {
		return nil, m, err
	}

	r := newPlanner(ctx, t, base, files, columns, rules)
	groups, dueFiles := planStep(base, files, r)
	if len(groups) == 0 {
		return base, m, nil
	}

	change := replacement{read: files, drop: r.drop}
	change.written, err = r.write(ctx, t, base, files, groups)
	if err != nil {
		return nil, Result{}, err
	}
	if columns.Learn != nil && columns.Learn.Version() > 0 {
		commit.Discard(ctx, t, change.written)
		return base, Result{}, nil
	}

	for _, g := range groups {
		change.sources = append(change.sources, g.Files...)
		if len(g.Files) > 0 && g.Files[0].First < r.starts[g.Partition] {
			change.trims = true
		}
	}

	s, err := commitReplacement(ctx, t, fence, &change)
	if err != nil {
		return nil, Result{}, err
	}

	m.Files = len(change.sources)
	m.More = m.Files < dueFiles
	m.Backfills = slices.ContainsFunc(change.sources, func(f manifest.File) bool {
		return r.Typed && f.NeedsBackfill(r.backfill, r.untypedUntil)
	})
	for _, a := range change.written {
		m.Bytes += a.Bytes
	}
	return s, m, nil
}

// planner plans one step of a Run. It has the rules, and what follows from them and from the table's state.
type planner struct {
	Rules
	clusterBy    *clustering.Column    // nil unless Cluster.Column can be used
	starts       map[int32]int64       // rows below them are left out
	drop         *rewrite.ValueDrop    // nil unless values are dropped
	backfill     []typedcolumns.Column // the columns that files are checked for
	untypedUntil manifest.Untyped      // see tables.State.UntypedUntil
	reconversion Reconversion          // further files that are rewritten like those that need a backfill
	columns      rewrite.Columns       // for the new files
}

func newPlanner(
	ctx context.Context, t *tables.Table, s *tables.State, files *manifest.Files, columns rewrite.Columns, rules *Rules,
) *planner {
	r := &planner{Rules: *rules, columns: columns, starts: s.TableStarts()}
	r.Skip = withOverlapping(r.Skip, files) // a part of them would give a file that overlaps the rest

	if r.Typed {
		r.backfill = columns.List
		r.untypedUntil = s.UntypedUntil()
		r.reconversion = reconversionFor(ctx, s, files, r.Format, t.Schemas)
	}
	if r.Typed && r.DropValues {
		r.drop = rewrite.NewValueDrop(s, columns.List)
	}
	if r.Cluster.Column != "" {
		// If the column cannot be used, clustering.ProgressOf tells the user why.
		r.clusterBy, _ = clustering.FindColumn(s, columns.List, r.Cluster.Column)
	}
	return r
}

// write rewrites the planned groups of a state's files. If it yields, it shortens the groups to what it has read.
func (r *planner) write(
	ctx context.Context, t *tables.Table, s *tables.State, files *manifest.Files, groups []rewrite.Group,
) ([]manifest.Added, error) {
	// Copying a group's row groups without decoding them saves most of the work, but keeps every row and cell as it is.
	// An erasure and a compacted table have rows to leave out, and a repair or a drop of values has cells to change.
	joins := !r.Erasing && !s.Compacted()
	needsRepair := func(f manifest.File) bool { return r.needsRepair(&f) }
	for i := range groups {
		g := &groups[i]
		if r.stageOf(g.Files...) >= awaitingDrop {
			g.Drop = r.drop
		}
		g.KeepsCells = joins && g.Drop == nil && !slices.ContainsFunc(g.Files, needsRepair)
	}

	w := &rewrite.Writer{
		Table: t, Columns: r.columns, Starts: r.starts, Options: r.Options, TargetBytes: r.TargetBytes,
		RunBytes: r.Cluster.RunBytes, Throttle: r.Throttle, Yield: r.Yield,
	}
	if r.Typed {
		w.JoinTally = &typedcolumns.Tally{Format: r.Format, Generation: r.untypedUntil.Generation}
	}

	threads := 1
	if r.Sparse && r.Admit != nil && Bloated(files, r.TargetBytes) {
		w.Admit = r.Admit
		threads = len(groups)
	}
	return w.WriteGroups(ctx, files, groups, threads)
}

func (r *Rules) columnsOf(s *tables.State) *typedcolumns.Set {
	set := s.Columns(r.Limits)
	set.SetFormat(r.Format)
	return set
}
