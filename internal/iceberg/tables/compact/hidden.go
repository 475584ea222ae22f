package compact

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
)

const (
	// A hidden file expires as a whole, so its oldest records stay too long. retentionParts bounds that excess to an
	// eighth of the retention, in two ways. Files are merged only within such a period. And once a file's retention may
	// begin, the commit that records it is put off only until the file is that old.
	retentionParts = 8
	// minHiddenMerge is the fewest hidden files that are worth a merge.
	minHiddenMerge = 4
)

// HiddenRules determines how long hidden files stay. Times are in ms.
type HiddenRules struct {
	TombstoneMs int64                 // delete.retention.ms, or -1 to keep tombstones
	RecentMs    int64                 // min.compaction.lag.ms
	Logs        map[int32]LogPosition // by partition; the files of other partitions stay as they are
	Rewrite     HiddenRewrite
	SplitKeys   SplitKeyRules
}

// HiddenRewrite determines how hidden files are merged.
type HiddenRewrite struct {
	TargetBytes int64            // the approximate size of a new file
	MaxBytes    int64            // the approximate limit on what one call reads
	Options     datafile.Options // for the new files
	// Throttle limits the upload rate of a new file. It may be nil.
	Throttle func(ctx context.Context, r io.Reader) io.Reader
}

// LogPosition describes a partition in Redis.
type LogPosition struct {
	NowMs      int64 // on the clock of the append times
	LocalStart int64 // consumers read the offsets below it from the table
}

// hiddenPlan is the maintenance that one kind of hidden files needs.
type hiddenPlan struct {
	expired  []manifest.File
	outlived []manifest.File // tombstones whose retention is over, but which may hide rows of other partitions
	merges   []rewrite.Group
}

// MaintainHidden removes expired hidden files and merges small ones, in one commit. It returns the number of files that
// it removed or replaced. With nothing to do it returns base.
//
// A tombstone's retention begins once consumers can no longer read the records that it supersedes, either from Redis or
// among the recent ones. Until then a consumer may get such a record, and needs the whole retention to reach the
// tombstone. It stays beyond its retention while its key has a row in another partition, which the live table hides.
func MaintainHidden(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, r HiddenRules,
) (*tables.State, int, error) {
	if base.Property(tables.HiddenProperty) == "" {
		return base, 0, nil
	}

	v, err := t.List(ctx, base)
	if err != nil {
		return base, 0, err
	}

	e := commit.NewEdits(v, fence, r.Rewrite.Options)
	var tombstones, recent hiddenPlan
	e.Retained = map[string]int64{}
	due := false
	for p, log := range r.Logs {
		readable := r.planRecent(v.Hidden.Recent, p, base.Starts[p], log, &recent)
		due = r.planTombstones(v.Hidden.Tombstones, p, base.Starts[p], readable, e.Retained, &tombstones) || due
	}

	keptAny, err := r.planOutlived(ctx, t, base, v, &tombstones, e)
	if err != nil {
		return base, 0, fmt.Errorf("find the tombstones that hide rows: %w", err)
	}
	if !due && !keptAny && len(tombstones.expired)+len(tombstones.merges)+len(recent.expired)+len(recent.merges) == 0 {
		return base, 0, nil
	}

	uploaded, err := mergeHidden(ctx, t, base, &tombstones, &e.Tombstones, e.Retained, &r.Rewrite)
	if err == nil {
		var more []manifest.Added
		more, err = mergeHidden(ctx, t, base, &recent, &e.Recent, nil, &r.Rewrite)
		uploaded = append(uploaded, more...)
	}
	if err != nil {
		commit.Discard(ctx, t, uploaded)
		return base, 0, fmt.Errorf("merge hidden files: %w", err)
	}

	after, err := commit.OnLatest(ctx, t, e, uploaded, func(*tables.State) error { return nil })
	if err != nil {
		return base, 0, fmt.Errorf("maintain hidden files: %w", err)
	}
	return after, len(e.Tombstones.Removed) + len(e.Recent.Removed), nil
}

// planRecent plans for a partition's recent records. It returns the first offset from which superseded records stay
// readable.
func (r *HiddenRules) planRecent(files *manifest.Files, p int32, start int64, log LogPosition, plan *hiddenPlan) int64 {
	readable := log.LocalStart
	var kept []manifest.File
	for _, f := range files.Data[p] {
		if f.Last < start || r.RecentMs == 0 || log.NowMs-f.MaxAppendMs > r.RecentMs {
			plan.expired = append(plan.expired, f)
		} else {
			kept = append(kept, f)
			readable = min(readable, f.First)
		}
	}
	plan.merges = append(plan.merges, planHiddenMerges(files, kept, r.RecentMs, r.Rewrite.TargetBytes)...)
	return readable
}

// planTombstones plans for a partition's tombstones, and adds the files whose retention begins to retained. It reports
// whether that alone is worth a commit.
func (r *HiddenRules) planTombstones(
	files *manifest.Files, p int32, start, readable int64, retained map[string]int64, plan *hiddenPlan,
) (due bool) {
	now := r.Logs[p].NowMs
	expires := r.TombstoneMs >= 0
	var kept []manifest.File
	for _, f := range files.Data[p] {
		outlived := expires && f.RetainedMs > 0 && now-f.RetainedMs > r.TombstoneMs
		if f.Last < start || files.DeadRows(&f) == f.Rows {
			plan.expired = append(plan.expired, f)
			continue
		}
		if outlived {
			plan.outlived = append(plan.outlived, f)
			continue
		}
		if f.RetainedMs == 0 && f.Last < readable {
			f.RetainedMs = now
			retained[f.Location] = now
			waitedLong := expires && now-f.MaxAppendMs >= r.TombstoneMs/retentionParts
			due = due || waitedLong
		}
		kept = append(kept, f)
	}
	plan.merges = append(plan.merges, planHiddenMerges(files, kept, r.TombstoneMs, r.Rewrite.TargetBytes)...)
	return due
}

// planHiddenMerges groups adjacent files of one partition that were appended in the same part of the retention, and
// have about the same size. A sparse file is rewritten even alone.
func planHiddenMerges(
	all *manifest.Files, files []manifest.File, retentionMs, targetBytes int64,
) (groups []rewrite.Group) {
	period := func(f *manifest.File) int64 {
		if retentionMs < 0 {
			return 0
		}
		return f.MaxAppendMs / max(1, retentionMs/retentionParts)
	}
	isSparse := func(f manifest.File) bool { return manifest.Sparse(all.DeadRows(&f), f.Rows) }

	for len(files) > 0 {
		last := &files[len(files)-1]
		n := 1
		bytes := last.Bytes
		for ; n < min(len(files), rewrite.MaxFiles); n++ {
			f := &files[len(files)-1-n]
			if period(f) != period(last) || f.Bytes > 2*bytes || bytes+f.Bytes > targetBytes {
				break
			}
			bytes += f.Bytes
		}

		group := files[len(files)-n:]
		if n >= minHiddenMerge || slices.ContainsFunc(group, isSparse) {
			groups = append(groups, rewrite.Group{Partition: last.Partition, Files: group, Bytes: bytes, Hidden: true})
		}
		files = files[:len(files)-n]
	}
	return groups
}

// mergeHidden carries out a plan, up to the rules' input limit, and records it in an edit. It returns the files that it
// may have uploaded. A merged file's retention begins with that of its last part.
func mergeHidden(
	ctx context.Context, t *tables.Table, s *tables.State, plan *hiddenPlan, e *commit.Edit, retained map[string]int64,
	r *HiddenRewrite,
) (uploaded []manifest.Added, err error) {
	w := &rewrite.Writer{
		Table: t, Starts: s.Starts, Options: r.Options, TargetBytes: r.TargetBytes, Throttle: r.Throttle,
	}

	e.Removed = plan.expired
	read := int64(0)
	for _, g := range plan.merges {
		if read > r.MaxBytes {
			break
		}

		written, err := w.WriteGroup(ctx, e.Read, &g)
		uploaded = append(uploaded, written...)
		if err != nil {
			return uploaded, err
		}

		added, err := manifest.UncommittedFiles(written, s.Metadata())
		if err != nil {
			return uploaded, err
		}
		if retained != nil && !slices.ContainsFunc(g.Files, func(f manifest.File) bool { return f.RetainedMs == 0 }) {
			for _, f := range added {
				for _, part := range g.Files {
					retained[f.Location] = max(retained[f.Location], part.RetainedMs)
				}
			}
		}

		e.Removed = append(e.Removed, g.Files...)
		e.Added = append(e.Added, added...)
		read += g.Bytes
	}
	return uploaded, nil
}

// PurgeHidden removes deleted and superseded records from the hidden files of a state, whatever r.MaxBytes says. The
// copies that min.compaction.lag.ms protects all go, since any may be an older version of a deleted row. It returns the
// number of files that it removed or replaced.
func PurgeHidden(ctx context.Context, t *tables.Table, s *tables.State, fence int64, r HiddenRewrite) (int, error) {
	v, err := t.List(ctx, s)
	if err != nil {
		return 0, err
	}

	tombstones := v.Hidden.Tombstones
	skipsRows := func(f manifest.File) bool { return tombstones.HasSkippedRows(&f, s.Starts[f.Partition]) }
	plan := hiddenPlan{merges: rewrite.GroupsWith(tombstones, skipsRows)}
	for i := range plan.merges {
		plan.merges[i].Hidden = true
	}

	e := commit.NewEdits(v, fence, r.Options)
	e.Retained = map[string]int64{}
	e.Recent.Removed = v.Hidden.Recent.List()
	changed := len(plan.merges) + len(e.Recent.Removed)
	if changed == 0 {
		return 0, nil
	}

	r.MaxBytes = math.MaxInt64
	uploaded, err := mergeHidden(ctx, t, s, &plan, &e.Tombstones, e.Retained, &r)
	if err != nil {
		commit.Discard(ctx, t, uploaded)
		return 0, fmt.Errorf("rewrite hidden files: %w", err)
	}
	if _, err := commit.OnLatest(ctx, t, e, uploaded, func(*tables.State) error { return nil }); err != nil {
		return 0, fmt.Errorf("rewrite hidden files: %w", err)
	}
	return changed, nil
}
