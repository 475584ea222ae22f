package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record/offsetset"
)

// Report is the result of verifying one table.
type Report struct {
	Table    string    `json:"table"`
	Topic    string    `json:"topic"`
	Location string    `json:"location"`
	State    string    `json:"state"`
	Files    int       `json:"files"`    // files read
	Rows     int64     `json:"rows"`     // rows read, excluding deleted ones
	Bytes    int64     `json:"bytes"`    // of the files
	Deleted  int64     `json:"deleted"`  // rows removed by delete files
	Compared int64     `json:"compared"` // records compared with their copy in Redis
	Holes    []Hole    `json:"holes"`
	Problems []Problem `json:"problems"`
	// Omitted counts the offsets of transaction markers and aborted records, which are not listed as holes.
	Omitted int64 `json:"omitted,omitempty"`
	// Compacted counts the offsets without rows in the compacted part of the table, which are not listed either.
	Compacted int64 `json:"compacted,omitempty"`
	// Compaction is that of the table.
	Compaction *Compaction `json:"compaction,omitempty"`
	// SplitKeys is not among the problems, because an application may use a key in several partitions on purpose.
	SplitKeys *SplitKeys `json:"split_keys,omitempty"`
	// More counts problems and holes beyond those that are listed.
	More int64 `json:"more,omitempty"`
}

// Problem is an inconsistency that verification found.
type Problem struct {
	Partition int32  `json:"partition"`
	File      string `json:"file,omitempty"`
	Offset    int64  `json:"offset"` // -1 if it concerns no single offset
	What      string `json:"what"`
}

// Hole is a range of offsets without records, between the table's start and its end.
type Hole struct {
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"` // exclusive
	Cause     string `json:"cause"`
}

// Causes of holes. CauseMissing is a problem.
const (
	CauseDeleted = "deleted by an engine"
	CauseNever   = "not in the log when it was copied"
	CauseEither  = "deleted by an engine, or not in the log when it was copied"
	CauseMissing = "missing: the log has records there"
	CauseUnknown = "unknown: no snapshot is left that tells"
	CauseLost    = "lost from the store, and given up by a repair"
	// CauseTransaction is a hole between two files of a table with transactions, at offsets that Redis no longer has.
	CauseTransaction = "presumably transaction markers or aborted records"
)

// maxListed bounds the problems, and separately the holes, that a report lists.
const maxListed = 1000

// Progress says how far a verification has got. It is zero until the first file is read.
type Progress struct {
	Table string `json:"table"`
	Files int    `json:"files"` // files read
	Total int    `json:"total"`
	Bytes int64  `json:"bytes"`
	// Queued means that a broker is still busy with another client's verification.
	Queued bool `json:"queued,omitempty"`
}

// VerifyNamed verifies the tables that Find returns for a name.
func (s *Source) VerifyNamed(ctx context.Context, name string, progress func(Progress)) ([]*Report, error) {
	list, err := s.Find(ctx, name)
	if err != nil {
		return nil, err
	}

	var reports []*Report
	for _, t := range list {
		if t.State == StateNone {
			return nil, fmt.Errorf("topic %s has no table yet: check that a storage worker is running, and try again later",
				t.Topic)
		}
		report, err := s.Verify(ctx, t, progress)
		if err != nil {
			return nil, fmt.Errorf("verify table %s: %w", t.Name, err)
		}
		reports = append(reports, report)
	}
	return reports, nil
}

// Verify reads every data file of a table in full, and compares the records with those that Redis still has. Apart from
// the file list, its memory does not grow with the table. Inconsistencies go into the report; an error means that the
// verification could not finish. progress is called after each file, and may be nil.
func (s *Source) Verify(ctx context.Context, t *Table, progress func(Progress)) (*Report, error) {
	r := &Report{
		Table: t.Name, Topic: t.Topic, Location: t.Location, State: t.State, Holes: []Hole{}, Problems: []Problem{},
		Compaction: t.Compaction,
	}
	if t.Problem != "" {
		r.problem(Problem{Partition: -1, Offset: -1, What: t.Problem})
	}
	if err := s.addDamage(ctx, t, r); err != nil {
		return r, err
	}
	if t.files == nil {
		return r, nil
	}
	externalDeletes := t.hasExternalDeletes()
	for i := range t.Partitions {
		v := &verification{
			source: s, table: t, part: &t.Partitions[i], report: r, hasExternalDeletes: externalDeletes,
			progress: progress,
		}
		if err := v.run(ctx); err != nil {
			return r, err
		}
	}
	return r, s.verifyKeysAcrossPartitions(ctx, t, r)
}

func (r *Report) problem(p Problem) {
	if len(r.Problems) == maxListed {
		r.More++
		return
	}
	r.Problems = append(r.Problems, p)
}

func (r *Report) hole(h Hole) {
	if n := len(r.Holes); n > 0 && r.Holes[n-1].Partition == h.Partition && r.Holes[n-1].To == h.From &&
		r.Holes[n-1].Cause == h.Cause {
		r.Holes[n-1].To = h.To
		return
	}
	if len(r.Holes) == maxListed {
		r.More++
		return
	}
	r.Holes = append(r.Holes, h)
}

// hasExternalDeletes reports whether a retained snapshot or a delete file shows that a writer other than the storage
// worker removed rows.
func (t *Table) hasExternalDeletes() bool {
	for _, s := range t.History() {
		if !s.Own && (s.Operation == "delete" || s.Operation == "overwrite") {
			return true
		}
	}
	return slices.ContainsFunc(t.files.Deletes, func(d manifest.Deletes) bool { return !d.Own() })
}

// verification is the state of verifying one partition.
type verification struct {
	source             *Source
	table              *Table
	part               *Part
	report             *Report
	hasExternalDeletes bool
	progress           func(Progress)

	log  *logReader    // nil if Redis and the table have no offsets in common
	lost offsetset.Set // given up by a repair
	next int64         // the next expected offset
}

func (v *verification) run(ctx context.Context) error {
	files := v.table.files.Data[v.part.Partition]
	v.next = v.firstOffset(files)
	v.lost = salvage.AcceptedLoss(v.table.found.State, v.part.Partition)
	if l := v.part.Log; l != nil {
		if l.Problem != "" {
			v.problem("", -1, l.Problem)
		}
		v.log = v.source.openLog(v.table, v.part)
	}
	for group := range manifest.Overlapping(files) {
		if err := v.files(ctx, group, manifest.Extent(group).Last); err != nil {
			return err
		}
	}
	if err := v.skipTo(ctx, v.part.End, v.gapCause(), true); err != nil {
		return err
	}
	return v.compacted(ctx)
}

// files verifies a group of data files with overlapping offsets. There is one, unless the table is clustered or an
// engine has rewritten rows.
func (v *verification) files(ctx context.Context, files []manifest.File, last int64) error {
	intact := true
	for i := range files {
		ok, err := v.checkFile(ctx, &files[i], len(files) == 1)
		if err != nil {
			return err
		}
		intact = intact && ok
		v.report.Files++
		if v.progress != nil {
			v.progress(Progress{Table: v.table.Name, Files: v.report.Files, Total: v.table.Files, Bytes: v.report.Bytes})
		}
	}
	if len(files) > 1 && intact {
		rows := &fileRows{verification: v, file: &manifest.File{
			Location: files[0].Location, First: files[0].First, Last: last,
		}, last: -1, holeCause: v.holeCause(files...)}
		err := v.table.found.Open.Rows(ctx, v.table.files, files, func(row *datafile.Row) error {
			return rows.row(ctx, row)
		})
		if err != nil {
			return err
		}
	}
	return v.skipTo(ctx, last+1, CauseNever, false) // a damaged file is already reported as a problem
}

// checkFile is file, but reports a missing or damaged file as a problem.
func (v *verification) checkFile(ctx context.Context, f *manifest.File, alone bool) (intact bool, _ error) {
	switch err := v.file(ctx, f, alone); {
	case err == nil:
		return true, nil
	case ctx.Err() != nil:
		return false, ctx.Err()
	case errors.Is(err, objstore.ErrNotFound):
		v.problem(f.Location, -1, "the file is missing")
	case errors.Is(err, datafile.ErrCorrupt), errors.Is(err, objstore.ErrShort), errors.Is(err, errMetadataMismatch):
		v.problem(f.Location, -1, err.Error())
	default:
		return false, fmt.Errorf("%s: %w", f.Location, err)
	}
	return false, nil
}

// firstOffset returns the first offset that the table must have: that of its history, the log start, or else the start
// of its files.
func (v *verification) firstOffset(files []manifest.File) int64 {
	if hasHistory := len(files) > 0 && v.part.First < v.part.Start; hasHistory && v.table.TableHistory != nil {
		return max(files[0].First, v.table.found.State.TableStart(v.part.Partition))
	}
	if l := v.part.Log; l != nil && l.End > 0 {
		return min(max(l.Start, v.part.Start), v.part.End)
	}
	return v.table.found.State.LogStart(v.part.Partition, files)
}

func (v *verification) problem(file string, offset int64, what string) {
	v.report.problem(Problem{Partition: v.part.Partition, File: file, Offset: offset, What: what})
}

// gapCause returns the presumed cause of a hole between files. Records in Redis can override it.
func (v *verification) gapCause() string {
	if v.hasExternalDeletes {
		return CauseDeleted
	}
	return CauseUnknown
}

var errMetadataMismatch = errors.New("the file does not match the table's metadata")

// file verifies the structure of one data file. It also verifies its records if no other file overlaps it.
func (v *verification) file(ctx context.Context, f *manifest.File, alone bool) error {
	src := manifest.SourceOf(v.source.Store, f.Location)
	size, err := v.source.Store.Size(ctx, f.Location)
	if err != nil {
		return err
	}
	if size != f.Bytes {
		return fmt.Errorf("%w: %d bytes, not %d", errMetadataMismatch, size, f.Bytes)
	}
	if err := datafile.Check(ctx, src, size, f.Partition); err != nil {
		return err
	}
	d, err := datafile.Open(ctx, src, size)
	if err != nil {
		return err
	}
	if d.FalsePageIndex() {
		v.problem(f.Location, -1, "an earlier version wrote a false page index: "+
			"filtered queries can miss rows until maintenance rewrites the file")
	}
	deletes, err := deletedRows(ctx, v.source.Store, v.table.files, f)
	if err != nil {
		return err
	}
	v.report.Bytes += size
	v.report.Deleted += deletes.Count()
	if d.Rows() != f.Rows {
		return fmt.Errorf("%w: %d rows, not %d", errMetadataMismatch, d.Rows(), f.Rows)
	}
	if !alone {
		return nil
	}
	rows := &fileRows{verification: v, file: f, deletes: deletes, last: -1, holeCause: v.holeCause(*f)}
	return rows.read(ctx, d, src)
}

// holeCause returns the presumed cause of a hole between the rows of overlapping files.
func (v *verification) holeCause(files ...manifest.File) string {
	switch {
	case slices.ContainsFunc(files, func(f manifest.File) bool { return !f.Own() }):
		return v.gapCause()
	case v.hasExternalDeletes:
		return CauseEither
	}
	return CauseNever
}

// deletedRows returns the positions of a file's rows that position delete files remove.
func deletedRows(
	ctx context.Context, store objstore.Store, all *manifest.Files, f *manifest.File,
) (*datafile.Positions, error) {
	var set *datafile.Positions
	for _, d := range all.DeletesOf(f) {
		if set == nil {
			set = datafile.NewPositions(f.Rows)
		}
		positionsOf := func(name string) *datafile.Positions {
			if manifest.SameLocation(name, f.Location) {
				return set
			}
			return nil
		}
		if err := datafile.ReadDeletes(ctx, manifest.SourceOf(store, d.Location), d.Bytes, positionsOf); err != nil {
			return nil, fmt.Errorf("deletes in %s: %w", d.Location, err)
		}
	}
	return set, nil
}

// skipAbsent records that the table has no rows from the next expected offset up to to. If Redis has records there that
// no engine deleted, they are reported as missing. Any other hole is reported only if listed is true.
func (v *verification) skipAbsent(ctx context.Context, to int64, cause string, listed bool) error {
	if err := v.skipCompacted(ctx, to); err != nil || v.next >= to {
		return err
	}
	from := v.next
	v.next = to
	if v.log != nil {
		inRedis, err := v.log.skip(ctx, to)
		if err != nil {
			return err
		}
		if inRedis && !v.hasExternalDeletes && cause != CauseDeleted {
			cause = CauseMissing
			v.problem("", from, fmt.Sprintf("offsets %d to %d: the log has records that are missing from the table",
				from, to-1))
		}
	}
	if listed && v.table.found.State.Transactional() && (cause == CauseNever || cause == CauseUnknown) {
		checkedInRedis := v.log != nil && from >= v.log.from
		if cause == CauseNever || checkedInRedis {
			v.report.Omitted += to - from
			return nil
		}
		cause = CauseTransaction
	}
	if listed || cause == CauseMissing {
		v.report.hole(Hole{Partition: v.part.Partition, From: from, To: to, Cause: cause})
	}
	return nil
}
