package copying

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/evolve"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// prepare brings the table and Redis into agreement and plans a round. It returns no round if nothing is due. If it
// returns both a round and an error, the error names the partitions that were left out.
func (c *Copier) prepare(ctx context.Context, j *Job) (*round, error) {
	if needed, err := c.needsRound(ctx, j); err != nil || !needed {
		return nil, err
	}
	table, state, err := c.loadTable(ctx, j)
	if err != nil {
		return nil, err
	}

	// Rows from a lost history of the log are removed before the table's ends are recorded. Otherwise Redis would drop
	// its records at those offsets, although the table has different ones.
	wasVerified := c.allVerified(j)
	state, rewound, err := c.truncateDiverged(ctx, j, table, state)
	if err != nil {
		return nil, err
	}
	damaged, err := c.markVerified(ctx, j, table, state)
	if err != nil {
		return nil, err
	}
	mismatched, err := c.recordTieredEnds(ctx, j, table, state)
	if err != nil {
		return nil, err
	}
	c.notifyVerified(j, !wasVerified && rewound == nil && damaged == nil)
	r, err := c.planRound(ctx, j, table, state)
	return r, errors.Join(rewound, damaged, mismatched, err)
}

// needsRound refreshes the job's partitions and reports whether there is anything to copy, record or compare. It makes
// no request to the object store.
func (c *Copier) needsRound(ctx context.Context, j *Job) (bool, error) {
	if err := c.refreshTargets(ctx, j); err != nil {
		return false, err
	}
	if err := c.awaitMarkers(ctx, j); err != nil || len(j.Targets) == 0 {
		return false, err
	}
	plans, err := c.planPartitions(ctx, j, c.cachedEnds(j))
	if err != nil {
		return false, err
	}
	return len(plans) > 0 || c.tieredEndsLag(j) || !c.allVerified(j), nil
}

// refreshTargets rereads the status of the job's partitions, since the job may have been queued for a while. It removes
// the partitions that can no longer be read.
func (c *Copier) refreshTargets(ctx context.Context, j *Job) error {
	keys := make([]redisstream.Keys, len(j.Targets))
	for i := range j.Targets {
		keys[i] = j.Targets[i].Keys
		j.Targets[i].Identity = c.Redis.IdentityOf(keys[i].Stream)
	}
	statuses, err := c.Redis.ReadStatuses(ctx, keys)
	if err != nil {
		return err
	}
	for i := range j.Targets {
		j.Targets[i].Status = statuses[i]
	}
	j.Targets = slices.DeleteFunc(j.Targets, func(t tick.Target) bool { return !t.Readable() })
	return nil
}

// loadTable reads the topic's table and caches its ends. It fails if a newer worker has committed to the table.
func (c *Copier) loadTable(ctx context.Context, j *Job) (*Table, *tables.State, error) {
	table, err := c.Tables.Table(ctx, j.Topic)
	if err != nil {
		return nil, nil, c.failed(ctx, "table", fmt.Errorf("find table: %w", err))
	}
	state, err := readOrCreate(ctx, j, table)
	if err != nil {
		return nil, nil, c.failed(ctx, "table", fmt.Errorf("read table: %w", err))
	}
	topic := evolve.TopicSettings{Config: &j.Topic.Config, Version: j.Topic.Version, Limits: c.Settings().JSON}
	// Once the table has rows, this rewrites manifests, which copying waits for only if it must.
	if state.Snapshot() == 0 || evolve.AwaitsConversion(state, topic.Config) {
		state, err = evolve.ApplyPrefix(ctx, table.Table, state, topic)
	}
	if err == nil {
		state, err = evolve.Follow(ctx, table.Table, state, topic)
	}
	if err != nil {
		return nil, nil, c.failed(ctx, "table", err)
	}
	if state.Fence > j.fence() {
		return nil, nil, fmt.Errorf("copy to table: %w: %d", redisstream.ErrFenced, state.Fence)
	}
	c.cacheEnds(j, state)
	return table, state, nil
}

// readOrCreate reads the table's state. It creates a missing table unless records were already copied to it.
func readOrCreate(ctx context.Context, j *Job, table *Table) (*tables.State, error) {
	state, err := table.State(ctx)
	copiedBefore := slices.ContainsFunc(j.Targets, func(t tick.Target) bool { return t.Status.TieredEnd > 0 })
	if !errors.Is(err, chain.ErrNoTable) {
		return state, err
	}
	if copiedBefore {
		return nil, fmt.Errorf("%w: %w", errTableBehind, err)
	}
	if err := table.Create(ctx); err != nil {
		return nil, err
	}
	return table.State(ctx)
}

// recordTieredEnds stores the table's end offsets in Redis. If Redis has lost records that the table has, the
// partition is removed from the job and named in mismatched.
func (c *Copier) recordTieredEnds(
	ctx context.Context, j *Job, table *Table, state *tables.State,
) (mismatched, err error) {
	// This is the last check before Redis may drop the records. The state can come from a cache, so the store itself
	// must show that it has this version.
	if c.tieredEndsLag(j) {
		if err := table.CheckStored(ctx, state); err != nil {
			return nil, c.failed(ctx, "table", fmt.Errorf("read table: %w", err))
		}
	}
	outcomes := make([]error, len(j.Targets))
	var group errgroup.Group
	group.SetLimit(tick.Parallelism)
	for i := range j.Targets {
		t := &j.Targets[i]
		end := state.Ends[t.Ref.Partition]
		if end > t.Status.TieredEnd {
			group.Go(func() error {
				_, outcomes[i] = c.Redis.RaiseTiered(ctx, t.Keys, t.Claim(), end)
				j.changed(t)
				return nil
			})
		}
	}
	_ = group.Wait() // errors are in outcomes
	var problems []error
	kept := j.Targets[:0]
	for i, t := range j.Targets {
		switch failed := outcomes[i]; {
		case errors.Is(failed, redisstream.ErrRemoteAhead):
			failed = fmt.Errorf("%w: the table ends at %d, the tiered end in Redis is %d",
				failed, state.Ends[t.Ref.Partition], t.Status.TieredEnd)
			problems = append(problems, t.Wrap(failed))
			c.Observer.CopyFailed("table")
		case !errors.Is(failed, redisstream.ErrDeleted):
			kept = append(kept, t)
			err = cmp.Or(err, failed)
		}
	}
	j.Targets = kept
	return errors.Join(problems...), err
}

// notifyVerified calls j.Verified if more segments may now be dropped from Redis: either the table is ahead of the
// tiered ends that the round began with, or this round has completed the comparison with the logs.
func (c *Copier) notifyVerified(j *Job, newlyVerified bool) {
	if j.Verified != nil && (c.tieredEndsLag(j) || newlyVerified) {
		j.Verified()
	}
}

// planRound plans the copies that are due and replicated, with the same results as prepare.
func (c *Copier) planRound(ctx context.Context, j *Job, table *Table, state *tables.State) (*round, error) {
	plans, err := c.planPartitions(ctx, j, state.Ends)
	if err != nil || len(plans) == 0 {
		return nil, err
	}

	// The commit checks this too, but every round would have written its files by then.
	if err := table.Chain.CheckHighest(ctx, state.ChainVersion()); err != nil {
		return nil, c.failed(ctx, "table", err)
	}

	unreplicated := c.limitToReplicated(ctx, j, plans)
	if len(plans) == 0 {
		return nil, unreplicated
	}
	if err := c.markCompacted(ctx, j, plans); err != nil {
		return nil, errors.Join(unreplicated, err)
	}
	if err := cover(ctx, table, plans); err != nil {
		return nil, errors.Join(unreplicated, c.failed(ctx, "table", err))
	}
	return &round{table, state, state.Ends, plans}, unreplicated
}

// planPartitions returns a plan for each partition with segments that are due, given the table's end offsets.
func (c *Copier) planPartitions(ctx context.Context, j *Job, ends map[int32]int64) (map[int32]copyPlan, error) {
	plans := map[int32]copyPlan{}
	for i := range j.Targets {
		t := &j.Targets[i]
		end, open := ends[t.Ref.Partition], int64(0)
		if len(uncopied(t, end)) == 0 || t.Status.Compaction.Moving { // a move takes entries out of sealed segments
			continue
		}

		// The lag settings keep records in Redis. Under memory pressure that would stop producers, so they do not apply.
		if j.Urgent && !t.Config.RemoteCopyDisable {
			plans[t.Ref.Partition] = copyPlan{from: max(end, t.Status.LogStart), segments: uncopied(t, end)}
			continue
		}
		if usesLagBytes(t) {
			bytes, err := c.Redis.MemoryUsage(ctx, []string{t.Keys.Stream}, 0)
			if err != nil {
				return nil, err
			}
			open = bytes[0]
		}
		if p, due := planCopy(t, end, open); due {
			plans[t.Ref.Partition] = p
		}
	}
	c.limitToStable(j, plans)
	return plans, nil
}

// cover records that the table may hold records of the planned partitions.
func cover(ctx context.Context, table *Table, plans map[int32]copyPlan) error {
	for _, p := range slices.Backward(slices.Sorted(maps.Keys(plans))) { // covering the highest covers the others too
		if err := table.Cover(ctx, p); err != nil {
			return err
		}
	}
	return nil
}
