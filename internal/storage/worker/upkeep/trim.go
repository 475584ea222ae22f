package upkeep

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
)

// A file with rows on both sides of the table's start cannot be dropped, and is trimmed instead. There are two means:
//
//   - Position deletes hide the rows at once and cheaply, but some engines cannot read a table that has any.
//   - A rewrite leaves the rows out, but writes all the others again, and the start moves at every tick.
//
// Rows that have merely expired wait for a rewrite, which comes every rewriteEvery, so queries may see them for that
// long. Rows that a user has deleted, or that a rewrite has not reached within expiryGrace, get position deletes.
// See docs/adr/deleted-records.md.
const (
	// rewriteEvery is how often a partition's file may be rewritten although most of its rows stay.
	rewriteEvery = 30 * time.Minute
	// expiryGrace is how long expired rows wait for that rewrite. Some readers cannot apply position deletes, so a
	// topic that only expires should have none.
	expiryGrace = 50 * time.Minute
	// Up to the target file size divided by smallFileShare, a rewrite costs no more than position deletes.
	smallFileShare = 128
	// storeStartsEvery is how often log starts that only expiry has moved are stored in the table.
	storeStartsEvery = 10 * time.Minute
)

// trimState tracks a topic's trims in memory. Losing it costs one more read and rewrite per partition.
type trimState struct {
	deleted   map[string]int64    // by data file: the offset below which its rows have position deletes
	rewritten map[int32]time.Time // when each partition's file was last rewritten
	due       map[int32]bool      // the partitions to rewrite in this round
	stored    time.Time           // when the log starts were last stored
}

// trim deletes the rows below the table's starts that cannot wait, plans the rewrites, and stores the starts.
func (m *Maintainer) trim(
	ctx context.Context, table *tables.Table, s *tables.State, job *Job, topic *topicState,
) (*tables.State, error) {
	files, err := table.Files(ctx, s)
	if err != nil {
		return s, err
	}

	t := &topic.trims
	starts := job.starts(s)
	settings := m.Settings()
	now := m.now()

	urgent, failed := m.planTrims(ctx, job, files, starts, t)
	if len(urgent) > 0 {
		after, err := trim.DeleteBefore(ctx, table, job.Fence, starts, urgent, settings.Merge.Options)
		failed = errors.Join(failed, ignoreConflict(err))
		if after != nil {
			s = after
		}
		if err == nil {
			m.Observer.UpkeepDone("trim", len(urgent))
			for _, f := range urgent {
				t.deleted[f.Location] = starts[f.Partition]
			}
		}
	}

	merges := !settings.NoMerge && !now.Before(topic.nextMerge) // merges omit rows below the stored starts
	if len(urgent)+len(t.due) == 0 && !merges && now.Sub(t.stored) < storeStartsEvery {
		return s, failed
	}

	after, err := commit(ctx, table, s, func(s *tables.State) (*tables.State, error) {
		return trim.SetStarts(ctx, table, s, job.Fence, job.starts(s))
	})
	if after != s {
		t.stored = now
	}
	return after, errors.Join(failed, err)
}

// planTrims sets the rewrites that are due, and returns the files that need position deletes now.
func (m *Maintainer) planTrims(
	ctx context.Context, job *Job, files *manifest.Files, starts map[int32]int64, t *trimState,
) (urgent []manifest.File, failed error) {
	small := m.Settings().Merge.TargetBytes / smallFileShare
	deleted := t.deleted
	t.deleted = map[string]int64{}
	t.due = map[int32]bool{}

	for i := range job.Partitions {
		p := &job.Partitions[i]
		start := starts[p.Ref.Partition]
		for group := range manifest.Overlapping(files.Data[p.Ref.Partition]) {
			all := manifest.Extent(group) // they are rewritten together
			if all.First >= start {
				break
			}

			hasDeletes := false
			for _, f := range group {
				from := max(f.First, deleted[f.Location])
				t.deleted[f.Location] = from
				wait, err := m.mayWait(ctx, p, &f, from, start)
				failed = errors.Join(failed, err)
				if !wait {
					urgent = append(urgent, f)
				}
				hasDeletes = hasDeletes || !wait || from > f.First
			}

			// A rewrite need not wait for its turn if it at least halves the file, since all such rewrites together
			// write each row only once more. Nor need it if it rids a tiny file of its position deletes.
			mostlyGone := start-all.First > all.Last-start
			cheap := all.Bytes <= small && hasDeletes
			if mostlyGone || cheap || m.now().Sub(t.rewritten[all.Partition]) >= rewriteEvery {
				t.due[all.Partition] = true
			}
		}
	}
	return urgent, failed
}

// mayWait reports whether a file's rows in [from, start) have all expired, and none longer ago than expiryGrace.
func (m *Maintainer) mayWait(ctx context.Context, p *Partition, f *manifest.File, from, start int64) (bool, error) {
	if from >= start {
		return true, nil
	}

	ms, expires := p.TableCutoff()
	cutoff := int64(ms)
	if !expires || f.MinAppendMs >= cutoff {
		return false, nil
	}

	if overdue := cutoff - expiryGrace.Milliseconds(); f.MinAppendMs < overdue {
		if first, err := m.Times.SeekAppend(ctx, p.Ref, overdue, from); err != nil || first > from {
			return false, err
		}
	}

	unexpired, err := m.Times.SeekAppend(ctx, p.Ref, cutoff, from)
	return err == nil && unexpired >= start, err
}

// recordRewrites starts the rewriteEvery interval for the partitions whose due rewrite is complete in s.
func (t *trimState) recordRewrites(ctx context.Context, table *tables.Table, s *tables.State, now time.Time) error {
	if len(t.due) == 0 {
		return nil
	}
	files, err := table.Files(ctx, s)
	if err != nil {
		return err
	}

	if t.rewritten == nil {
		t.rewritten = map[int32]time.Time{}
	}
	for p := range t.due {
		if list := files.Data[p]; len(list) == 0 || list[0].First >= s.TableStart(p) {
			t.rewritten[p] = now
		}
	}
	return nil
}
