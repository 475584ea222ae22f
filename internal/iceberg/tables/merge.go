package tables

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/jsoncolumns"
	"github.com/korvet-io/korvet/internal/objstore"
)

// MergeRules determines which data files are rewritten, and how.
type MergeRules struct {
	TargetBytes int64            // the approximate size of a data file
	MinFiles    int              // this many adjacent small files are merged even below TargetBytes
	MaxBytes    int64            // approximate input limit of one Merge, which takes at least one group
	Options     datafile.Options // for the new files; typed columns come from the table
	// MaxLightFiles is how many adjacent files of a light partition stay unmerged, even with RepairOnly. 0 treats light
	// partitions like others.
	MaxLightFiles int
	// SplitHeads lets a trim write the oldest rows that stay to a file of their own.
	SplitHeads bool
	// Throttle limits the upload rate of a new data file. It may be nil.
	Throttle func(ctx context.Context, r io.Reader) io.Reader
	// Yield is called between files. If it returns true, Merge commits what it has rewritten and leaves the rest. It
	// may be nil.
	Yield func() bool
	// Skip holds the locations of files that are left as they are: see UnreadableError.
	Skip map[string]bool
	// RepairOnly restricts Merge to files that give wrong query results: outdated files, files that need a backfill,
	// and those selected by Trim.
	RepairOnly bool
	// Sparse also selects the files of a compacted table in which many rows are dead, even with RepairOnly.
	Sparse bool
	// Admit waits until one more group of a Bloated table may be rewritten with the given memory. Such groups then run
	// concurrently. If it is nil, they run in turn like those of other tables.
	Admit func(ctx context.Context, bytes int64) (release func(), err error)
	// Trim names the partitions whose files with rows below the stored log start are rewritten for that reason alone.
	Trim map[int32]bool
	// Typed says that the topic has typed columns, within Limits and with the Declared types by field.
	Typed    bool
	Limits   jsoncolumns.Limits
	Declared map[string]string
	Format   jsoncolumns.Format

	starts       map[int32]int64      // rows below them are left out
	backfill     []jsoncolumns.Column // the columns that files are checked for
	untypedUntil int64                // see State.UntypedUntil
	refills      Refills              // further files that are rewritten like those that need a backfill
	columns      fileColumns          // for the new files
	admits       bool                 // each group waits for Admit
}

func (r *MergeRules) columnsOf(s *State) *jsoncolumns.Set {
	set := s.Columns(r.Limits)
	set.SetFormat(r.Format)
	return set
}

func (r *MergeRules) yields() bool { return r.Yield != nil && r.Yield() }

// admit waits until a group may be rewritten.
func (r *MergeRules) admit(ctx context.Context, g *mergeGroup) (release func(), err error) {
	if !r.admits {
		return func() {}, nil
	}
	return r.Admit(ctx, readBuffers+writeMemory(&r.Options, g.bytes))
}

// For estimates of memory: the buffers that read one file, and how much larger rows are than their file.
const readBuffers, compression = 4 << 20, 8

// writeMemory estimates the bytes needed to write the rows of files of a given size to a new one.
func writeMemory(o *datafile.Options, bytes int64) int64 {
	const uploadParts = 16 << 20
	return min(int64(o.RowGroupBytes)+uploadParts, compression*bytes)
}

// maxMergeFiles is the approximate limit on the input files of one Merge. Tiny files cost requests rather than bytes.
const maxMergeFiles = 2000

// Merged is the result of a Merge.
type Merged struct {
	Files int   // the number of replaced files
	Bytes int64 // the size of the new files
	More  bool  // more files need rewriting
}

// Merge rewrites a bounded number of files in one snapshot, keeping every record at or above the stored log starts. It
// selects small adjacent files, files with deleted rows, outdated files, and files that need a backfill. Schema changes
// are separate commits before and after it. Appends may run concurrently. With nothing to do it returns base. It holds
// a few pages of each open file and one row group in memory.
func (t *Table) Merge(ctx context.Context, base *State, fence int64, r MergeRules) (*State, Merged, error) {
	if err := base.checkFence(fence); err != nil {
		return nil, Merged{}, fmt.Errorf("merge files of table: %w", err)
	}
	s, m, err := t.merge(ctx, base, fence, &r)
	if err != nil {
		return nil, m, fmt.Errorf("merge files of table: %w", err)
	}
	return s, m, nil
}

func (t *Table) merge(ctx context.Context, s *State, fence int64, r *MergeRules) (_ *State, m Merged, err error) {
	if !r.Typed {
		return t.mergeStep(ctx, s, fence, fixedColumns(s), r)
	}
	set := r.columnsOf(s)
	set.Declare(r.Declared)
	for {
		if s, err = t.evolve(ctx, s, fence, set, r.Options); err != nil || m.Files > 0 {
			return s, m, err
		}
		set = r.columnsOf(s)
		s, m, err = t.mergeStep(ctx, s, fence, learningColumns(set), r)
		if err != nil || m.Files == 0 && set.Version() == 0 {
			return s, m, err
		}
		if m.Files > 0 {
			set = r.columnsOf(s)
		}
	}
}

// mergeStep rewrites and commits a bounded part of the plan. It commits nothing if the values turn out to need other
// columns.
func (t *Table) mergeStep(
	ctx context.Context, base *State, fence int64, columns fileColumns, r *MergeRules,
) (_ *State, m Merged, err error) {
	files, err := t.Files(ctx, base)
	if err != nil {
		return nil, m, err
	}
	if r.Typed {
		r.backfill, r.untypedUntil = columns.list, base.UntypedUntil()
		r.refills = refillsFor(ctx, base, files, r.Format, t.Schemas)
	}
	r.columns, r.starts = columns, base.Starts
	change, groups, read, count := rewrite{read: files}, planWithSparse(files, r), int64(0), 0
	for i, g := range groups {
		if read += g.bytes; i > 0 && (read > r.MaxBytes || count >= maxMergeFiles) {
			groups, m.More = groups[:i], true
			break
		}
		count += len(g.files)
	}
	if len(groups) == 0 {
		return base, m, nil
	}
	threads := 1
	if r.admits = r.Sparse && r.Admit != nil && files.Bloated(r.TargetBytes); r.admits {
		threads = len(groups)
	}
	if change.written, err = t.mergeGroups(ctx, columns, files, groups, r, threads); err != nil {
		return nil, Merged{}, err
	}
	if columns.learn != nil && columns.learn.Version() > 0 {
		t.discard(ctx, change.written)
		return base, Merged{}, nil
	}
	for _, g := range groups {
		change.sources = append(change.sources, g.files...)
		change.trims = change.trims || len(g.files) > 0 && g.files[0].First < r.starts[g.partition]
	}
	s, err := t.commitRewrite(ctx, fence, &change)
	if err != nil {
		return nil, Merged{}, err
	}
	m.Files, m.More = len(change.sources), m.More || len(change.sources) < count
	for _, a := range change.written {
		m.Bytes += a.Bytes
	}
	return s, m, nil
}

// mergeGroups rewrites groups and returns the new files in their order. After an error it deletes them.
// If it yields, it shortens the groups to the files that it has read.
func (t *Table) mergeGroups(
	ctx context.Context, columns fileColumns, files *Files, groups []mergeGroup, r *MergeRules, threads int,
) ([]Added, error) {
	written := make([][]Added, len(groups))
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(threads)
	for i := range groups {
		release, err := r.admit(ctx, &groups[i])
		if err != nil {
			all.Go(func() error { return err })
			break
		}
		all.Go(func() (err error) {
			defer release()
			if i > 0 && r.yields() {
				groups[i].files = nil
			} else if err = ctx.Err(); err == nil {
				written[i], err = t.mergeGroup(ctx, columns, files, &groups[i], r)
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		t.discard(ctx, slices.Concat(written...))
		return nil, err
	}
	return slices.Concat(written...), nil
}

// mergeGroup writes the rows of a group's files to new files. After an error it returns the files that may exist.
func (t *Table) mergeGroup(
	ctx context.Context, columns fileColumns, files *Files, g *mergeGroup, r *MergeRules,
) (written []Added, err error) {
	deleted, err := t.deletedRows(ctx, files, g)
	if err != nil {
		return nil, err
	}
	return t.writeGroup(ctx, columns, g, deleted, r)
}

// writeGroup is mergeGroup for the rows that are not in deleted.
func (t *Table) writeGroup(
	ctx context.Context, columns fileColumns, g *mergeGroup, deleted rowSets, r *MergeRules,
) (written []Added, err error) {
	if !slices.ContainsFunc(g.files, func(f File) bool { return f.Rows == 0 || deleted[f.Location].Count() < f.Rows }) {
		return nil, nil
	}
	folder := t.chain.Location
	if g.hidden {
		folder = HiddenFolder(folder)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := newMergedRows(ctx, t, g, deleted)
	rows.from, rows.until, rows.headEnd = r.starts[g.partition], g.until, g.headEnd
	// One file would be no progress.
	rows.yield = func() bool { return len(g.files)-len(rows.waiting) >= 2 && r.yields() }
	defer rows.stop()
	if !slices.ContainsFunc(g.files, func(f File) bool { return !columns.staysUntyped(&f) }) {
		columns = fileColumns{}
	}
	for {
		row, err := rows.peek()
		if err != nil || row == nil {
			if rows.yielded {
				g.files = g.files[:len(g.files)-len(rows.waiting)]
			}
			return written, err
		}
		a := Added{Partition: g.partition}
		a.Location = fmt.Sprintf("%s/data/partition=%d/%020d-%d-%s.parquet",
			folder, g.partition, row.Offset, g.files[len(g.files)-1].Last, strings.ToLower(rand.Text()[:13]))
		written = append(written, a)
		if err := t.mergeFile(ctx, columns, &written[len(written)-1], rows, r); err != nil {
			return written, cmp.Or(rows.err, err)
		}
	}
}

// mergeFile writes the remaining rows to one file, and stops early at twice the target size.
func (t *Table) mergeFile(ctx context.Context, columns fileColumns, a *Added, rows *mergedRows, r *MergeRules) error {
	read, write := io.Pipe()
	sized := &countingWriter{w: write}
	done := make(chan error, 1)
	go func() {
		f := t.newRowWriter(ctx, sized, columns, a, r.Options)
		err := rows.copyTo(f, func() bool { return sized.n >= 2*r.TargetBytes })
		if err == nil {
			a.Summary, err = f.Close()
		}
		done <- err
		_ = write.CloseWithError(err)
	}()
	var body io.Reader = read
	if r.Throttle != nil {
		body = r.Throttle(ctx, body)
	}
	err := t.store.Put(ctx, a.Location, body)
	_ = read.CloseWithError(errors.New("the object store ended the upload"))
	if wrote := <-done; err == nil {
		err = wrote
	}
	a.Bytes, a.End = sized.n, a.LastOffset+1
	return err
}

// countingWriter counts the bytes written through it.
type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// deletedRows reads the deleted positions of a group's files, by file location.
func (t *Table) deletedRows(ctx context.Context, files *Files, g *mergeGroup) (map[string]*datafile.Positions, error) {
	deleted := map[string]*datafile.Positions{}
	for i := range files.Deletes {
		d := &files.Deletes[i]
		of := map[string]*datafile.Positions{}
		for _, f := range g.files {
			if !d.Concerns(&f) {
				continue
			}
			if deleted[f.Location] == nil {
				deleted[f.Location] = datafile.NewPositions(f.Rows)
			}
			of[objstore.Plain(f.Location)] = deleted[f.Location]
		}
		if len(of) == 0 {
			continue
		}
		err := datafile.ReadDeletes(ctx, object{t.store, d.Location}, d.Bytes, func(file string) *datafile.Positions {
			return of[objstore.Plain(file)]
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.Location, err)
		}
	}
	return deleted, nil
}
