package worker

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/planner"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

const (
	// blockedRetry is how often a segment is checked again while an open transaction keeps it from being copied.
	blockedRetry = 5 * time.Second
	// inlinePassPauseFactor bounds the time in passes for inline batches that find nothing to do to a tenth.
	inlinePassPauseFactor = 10
)

// passRunner seals, drops and copies the segments of tiered topics without waiting for a tick. Each pass reads the
// partitions that its cause concerns, and carries out what package planner makes of them. See
// docs/adr/memory-pressure.md.
type passRunner struct {
	settings *planner.Settings
	redis    Shards
	leases   *bucketLeases
	topics   *topicView
	statuses *statusReader
	sizes    *sizeTracker
	failures *failureHandler
	pressure *pressureTracker
	segments *segmentWriter
	copies   *copyScheduler
	requests *activity.CopyRequests
	now      func() time.Time

	lagChecked time.Time // when forTargetLag last ran
}

// load returns the readable partitions of the tiered topics in a list. audit is passed to statusReader.load.
func (r *passRunner) load(ctx context.Context, topics []*metadata.Topic, audit int,
	wanted func(tick.Target) bool) ([]tick.Target, error) {
	if err := r.leases.ensure(ctx); err != nil {
		return nil, err
	}
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *metadata.Topic) bool { return !t.Config.RemoteStorage })
	targets := slices.DeleteFunc(r.topics.targets(topics, nil), func(t tick.Target) bool { return !wanted(t) })
	if err := r.statuses.load(ctx, targets, audit); err != nil {
		return nil, err
	}
	// Ticks report the unreadable partitions.
	return slices.DeleteFunc(targets, func(t tick.Target) bool { return !t.Readable() }), nil
}

// loadShard is load for the partitions on one shard. It also measures them.
func (r *passRunner) loadShard(ctx context.Context, topics []*metadata.Topic, audit int,
	shard string) ([]tick.Target, error) {
	onShard := func(t tick.Target) bool { return r.redis.ShardOf(t.Keys.Stream) == shard }
	targets, err := r.load(ctx, topics, audit, onShard)
	if err != nil {
		return nil, err
	}
	return targets, r.sizes.measure(ctx, targets)
}

// plan plans from the targets' known sizes. Only the reasons that concern memory need u.
func (r *passRunner) plan(reasons planner.Reason, targets []tick.Target, u pressure.Usage) planner.Plan {
	partitions := make([]planner.Partition, len(targets))
	for i := range targets {
		partitions[i] = r.sizes.forPlanner(&targets[i])
	}
	return planner.Make(planner.Input{
		Settings: *r.settings, Reasons: reasons, Partitions: partitions, Memory: u, Buckets: r.leases.buckets(),
	})
}

// carryOut executes a plan and starts the copies that are due.
func (r *passRunner) carryOut(ctx context.Context, targets []tick.Target, plan planner.Plan) error {
	if err := r.segments.execute(ctx, targets, plan); err != nil {
		return err
	}
	nothingToCopy := func(j copying.Job) bool {
		return !slices.ContainsFunc(j.Targets, func(t tick.Target) bool { return t.AwaitsCopy() })
	}
	r.copies.start(ctx, slices.DeleteFunc(r.copies.jobs(targets), nothingToCopy))
	return nil
}

// forMemoryOnAllShards makes a pass over each shard that is under memory pressure.
func (r *passRunner) forMemoryOnAllShards(ctx context.Context) error {
	for _, shard := range r.redis.Shards() {
		err := r.forMemory(ctx, shard)
		if err != nil && (!sharded(r.redis) || r.failures.endsTick(err)) { // ticks report a failed shard
			return err
		}
	}
	return nil
}

// forMemory makes a pass over the tiered partitions of a shard, if it is under memory pressure.
func (r *passRunner) forMemory(ctx context.Context, shard string) error {
	u, err := r.usage(ctx, shard)
	r.pressure.observe(u)
	schedule := r.pressure.scheduleOf(shard)
	if err != nil || !schedule.pressed(r.now()) {
		return err
	}
	schedule.memory.recordPass(r.now(), u, true) // schedules a retry in case this pass fails
	audit := auditSize
	if u.Throttled() { // producers cannot wait for an activity report
		audit = math.MaxInt
	}
	targets, err := r.loadShard(ctx, r.topics.All(), audit, shard)
	if err != nil {
		return err
	}
	plan, err := r.planForMemory(ctx, shard, targets)
	if err != nil {
		return err
	}
	schedule.memory.recordPass(r.now(), u, !plan.Idle())
	return r.carryOut(ctx, targets, plan)
}

// planForMemory plans with a reading that is as recent as the sizes. If producers are throttled and the estimated sizes
// show nothing to do, it measures them exactly: an estimate misses large records behind small ones.
func (r *passRunner) planForMemory(ctx context.Context, shard string, targets []tick.Target) (planner.Plan, error) {
	u, err := r.usage(ctx, shard)
	if err != nil {
		return planner.Plan{}, err
	}
	plan := r.plan(planner.MemoryPressure, targets, u)
	if !plan.Idle() || !u.Throttled() {
		return plan, nil
	}
	for i := range targets {
		if err := r.sizes.measureExactly(ctx, &targets[i]); err != nil {
			return planner.Plan{}, err
		}
	}
	return r.plan(planner.MemoryPressure, targets, u), nil
}

func (r *passRunner) usage(ctx context.Context, shard string) (pressure.Usage, error) {
	used, limit, err := r.redis.MemoryOf(ctx, shard)
	return pressure.Usage{Used: used, Limit: limit, Shard: shard}, err
}

// forInline makes a pass over the shared topics on a shard, so that brokers can go on admitting inline batches. See
// docs/adr/shared-layout.md.
func (r *passRunner) forInline(ctx context.Context, u pressure.Usage) error {
	began := r.now()
	topics := slices.DeleteFunc(r.topics.owned(), func(t *metadata.Topic) bool {
		return t.Config.Layout != record.SharedLayout
	})
	schedule := r.pressure.scheduleOf(u.Shard)
	schedule.inlineNotBefore = time.Time{}
	schedule.inline.recordPass(began, u, len(topics) > 0) // schedules a retry in case this pass fails
	if len(topics) == 0 {
		return nil
	}
	targets, err := r.loadShard(ctx, topics, 0, u.Shard)
	if err != nil {
		return err
	}
	plan := r.plan(planner.InlineShare, targets, u)
	if plan.Idle() {
		schedule.inline.recordPass(began, u, false)
		schedule.inlineNotBefore = began.Add(inlinePassPauseFactor * r.now().Sub(began))
		return nil
	}
	return r.carryOut(ctx, targets, plan)
}

// forTargetLag makes a pass over the topics whose target lag is too short to be left to the ticks, and over those whose
// copies wait for a transaction.
func (r *passRunner) forTargetLag(ctx context.Context) error {
	now, before := r.now(), r.lagChecked
	r.lagChecked = now
	// The clock is truncated so that topics with the same lag are checked together.
	passed := func(interval time.Duration) bool { return !now.Truncate(interval).Equal(before.Truncate(interval)) }
	var held map[uuid.UUID]bool
	if passed(blockedRetry) {
		held = r.copies.copier().TakeHeld()
	}
	topics := slices.DeleteFunc(r.topics.owned(), func(t *metadata.Topic) bool {
		interval, ok := planner.LagInterval(&t.Config, r.settings.Tick)
		due := ok && interval < r.settings.Tick && passed(interval)
		return !due && !held[t.ID]
	})
	if len(topics) == 0 {
		return nil
	}
	targets, err := r.load(ctx, topics, 0, func(tick.Target) bool { return true })
	if err != nil {
		return err
	}
	return r.carryOut(ctx, targets, r.plan(planner.References|planner.TargetLag, targets, pressure.Usage{}))
}

// sealReferences seals the segments with references that are due at a tick, and reads their partitions again.
func (r *passRunner) sealReferences(ctx context.Context, targets []tick.Target) error {
	plan := r.plan(planner.References, targets, pressure.Usage{})
	if err := r.segments.execute(ctx, targets, plan); err != nil || len(plan.Seals) == 0 {
		return err
	}
	var sealed []*tick.Target
	for _, seal := range plan.Seals {
		sealed = append(sealed, &targets[seal.Partition])
	}
	if err := r.statuses.read(ctx, sealed...); err != nil {
		return err
	}
	return r.sizes.measureByShard(ctx, targets)
}
