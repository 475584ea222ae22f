package copying

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// A compacted topic is copied like any other. Its commit also deletes the rows that the new records supersede. See
// docs/adr/compacted-tables.md.

const (
	// keyShare: the new keys of one partition get an eighth of the copier's memory, or defaultKeyBytes without a bound.
	keyShare        = 8
	defaultKeyBytes = 16 << 20
	// maxKeyBytes keeps a set of keys within the size that it can address.
	maxKeyBytes = 1 << 30
	// sparseEvery is the least time between two requests for table maintenance.
	sparseEvery = 10 * time.Second
)

// CompactRules returns the rules by which some partitions of a topic are compacted in its table. They share the
// copier's threads, memory and upload rate.
func (c *Copier) CompactRules(topic *metadata.Topic, state *tables.State, targets []tick.Target) *compact.Rules {
	s := c.Settings()
	byEvents := topic.Config.AppliesDeleteEvents(state.HasEventColumns())
	r := &compact.Rules{
		DeletesKey: typedcolumns.DeletesKey(byEvents, state.Decoding, c.Schemas),
		Index:      c.Keys.Table(topic.ID.String()), KeyBytes: defaultKeyBytes,
		TargetBytes: s.TargetFileBytes, Options: c.fileOptions(), Throttle: c.Throttle, Admit: c.Admit,
	}
	if s.MemoryBytes > 0 {
		r.KeyBytes = min(s.MemoryBytes/keyShare, maxKeyBytes)
	}
	if lag := topic.Config.MinCompactionLagMs; lag > 0 {
		r.RecentMs = map[int32]int64{}
		for i := range targets {
			r.RecentMs[targets[i].Ref.Partition] = int64(targets[i].Status.Now) - lag
		}
	}
	return r
}

// Admit waits for one of the copier's threads and some of its memory, for other work on a compacted table. Copies wait
// while that work holds them, so the updates of a topic cannot outrun the removal of its dead rows.
func (c *Copier) Admit(ctx context.Context, bytes int64) (release func(), err error) {
	return func() { c.slots.release(bytes) }, c.slots.acquire(ctx, c.Settings(), bytes)
}

// appendFiles commits files on top of a state, and returns those that the table now has. If it returns both a state and
// an error, the error names the partitions that were left out.
func (c *Copier) appendFiles(
	ctx context.Context, j *Job, table *Table, state *tables.State, files []manifest.Added,
	columns []typedcolumns.Column,
) (*tables.State, []manifest.Added, error) {
	if !j.Topic.Config.Compact {
		state, err := commit.Append(ctx, table.Table, state, j.fence(), files, columns...)
		return state, files, err
	}
	rules := c.CompactRules(j.Topic, state, j.Targets)
	if j.Topic.Config.RemoteTypedColumns || len(columns) > 0 {
		rules.Format = new(typedcolumns.Format(j.Topic.Config.ColumnFormat()))
	}
	rules.Check = func(context.Context) error { // the search for superseded rows takes a while
		if len(c.withoutMoved(j, slices.Clone(files))) < len(files) {
			return errRedisChanged
		}
		return nil
	}
	state, files, err := compact.Append(ctx, table.Table, state, j.fence(), files, rules, columns...)
	if state != nil {
		c.reportSparse(ctx, j, table, state)
	}
	return state, files, err
}

// reportSparse asks for maintenance if dead rows gather faster than the ticks remove them.
func (c *Copier) reportSparse(ctx context.Context, j *Job, table *Table, state *tables.State) {
	files, err := table.Files(ctx, state)
	if err != nil || j.NeedsRewrite == nil { // the next round reports the error
		return
	}
	bloated := merge.Bloated(files, c.Settings().TargetFileBytes)
	c.mu.Lock()
	due := bloated && c.now().Sub(c.sparseAt) >= sparseEvery
	if due {
		c.sparseAt = c.now()
	}
	c.mu.Unlock()
	if due {
		j.needsRewrite()
	}
}

// markCompacted marks the planned partitions of a compacted topic, unless a tick has done so.
func (c *Copier) markCompacted(ctx context.Context, j *Job, plans map[int32]copyPlan) error {
	for i := range j.Targets {
		t := &j.Targets[i]
		if _, planned := plans[t.Ref.Partition]; !planned || !j.Topic.Config.Compact || t.Status.CompactedTier {
			continue
		}
		err := c.Redis.MarkCompactedTier(ctx, t.Keys, t.Claim())
		j.changed(t)
		if errors.Is(err, redisstream.ErrDeleted) {
			delete(plans, t.Ref.Partition)
		} else if err != nil {
			return fmt.Errorf("partition %d: %w", t.Ref.Partition, err)
		}
	}
	return nil
}
