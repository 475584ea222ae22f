package copying

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
)

// commitRetries limits how often a round retries a commit that conflicts with another writer's.
const commitRetries = 5

// partialCommitError names the partitions that a successful commit has left out.
type partialCommitError struct{ error }

// commit appends the files to the table in one snapshot, and rereads the table after a conflict. A file stays valid
// while its partition's end in the table is unchanged; otherwise another worker has copied the same records.
func (c *Copier) commit(
	ctx context.Context, j *Job, table *Table, planned *tables.State, files []copied, columns *typedcolumns.Set,
) error {
	empty := slices.DeleteFunc(slices.Clone(files), func(f copied) bool { return !f.Empty() })
	files = slices.DeleteFunc(files, func(f copied) bool { return f.Empty() })
	files, columns, err := c.widen(ctx, j, table, planned, files, columns)
	if err != nil {
		return err
	}
	files = append(files, empty...)

	for try := 0; ; try++ {
		state, err := table.State(ctx)
		if err != nil {
			return fmt.Errorf("read table: %w", err)
		}

		// A worker with a newer lease has committed, so this one no longer owns the topic.
		if state.Fence > j.fence() {
			return fmt.Errorf("commit to table: %w: %d", redisstream.ErrFenced, state.Fence)
		}

		// A partition whose end has moved was copied meanwhile, by another worker or by a commit whose response was
		// lost. Committing its files too would duplicate rows.
		var list []manifest.Added
		for _, f := range files {
			if p := f.Partition; state.Ends[p] == planned.Ends[p] {
				list = append(list, f.Added)
			}
		}
		if len(list) == 0 {
			return nil
		}

		// Records that were read from a Redis server which has since been replaced may not be in the log any more.
		list = c.withoutMoved(j, list)
		if len(list) == 0 {
			return errRedisChanged
		}

		state, list, err = c.appendFiles(ctx, j, table, state, list, columnsOn(state, columns))
		switch {
		case state != nil:
			c.cacheEnds(j, state)
			c.reportCommitted(ctx, j, list, helpersOf(files))
			if columns != nil {
				c.Observer.ValuesUnfit(j.Topic.Name, columns.Unfit.Load())
			}
			if merge.AwaitsWidening(planned, columns) {
				j.needsRewrite()
			}
			if err != nil {
				return partialCommitError{err}
			}
			return nil
		case errors.Is(err, tables.ErrColumns): // maintenance or a live table changed them: the next round starts at once
			return nil
		case errors.Is(err, tables.ErrFenced):
			return fmt.Errorf("%w: %w", redisstream.ErrFenced, err)
		case !errors.Is(err, chain.ErrConflict) && !errors.Is(err, chain.ErrStale), try == commitRetries:
			return err
		}
	}
}

// helpersOf returns, by location, the workers that wrote files. It names this one with "".
func helpersOf(files []copied) map[string]string {
	helpers := map[string]string{}
	for _, f := range files {
		helpers[f.Location] = f.helper
	}
	return helpers
}

// reportCommitted updates the metrics and emits the events for committed files. Each worker counts the bytes that it
// wrote.
func (c *Copier) reportCommitted(ctx context.Context, j *Job, files []manifest.Added, helpers map[string]string) {
	bytes := map[string]int64{}
	segments := 0
	events := make([]lifecycle.Event, 0, len(files))
	for _, f := range files {
		if f.Empty() {
			continue
		}
		bytes[helpers[f.Location]] += f.Bytes
		events = append(events, lifecycle.Event{
			State: lifecycle.CopySegmentFinished, Topic: j.Topic.Name, TopicID: j.Topic.ID, Partition: f.Partition,
			First: f.FirstOffset, Last: f.LastOffset, Location: f.Location, Bytes: f.Bytes,
		})
		for i := range j.Targets {
			if t := &j.Targets[i]; t.Ref.Partition == f.Partition {
				for _, seg := range t.Status.Segments {
					if seg.Last >= f.FirstOffset && seg.Last < f.End {
						segments++
					}
				}
			}
		}
	}
	c.Observer.SegmentsCopied(segments, bytes[""])
	c.emit(ctx, j.fence(), events...)
	delete(bytes, "")
	if len(bytes) > 0 {
		c.crew.reportCommit(ctx, bytes)
	}
}

func (c *Copier) emit(ctx context.Context, fence int64, events ...lifecycle.Event) {
	if c.Events != nil {
		c.Events.RemoteSegments(ctx, fence, events)
	}
}
