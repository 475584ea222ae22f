package worker

import (
	"context"
	"log/slog"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/planner"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

const (
	// maxSteps bounds the steps at one partition in one tick. The next tick continues.
	maxSteps = 64
	// sizeTolerance is the fraction by which a partition may exceed retention.bytes without another step.
	sizeTolerance = 0.01
)

type retentionRedis interface {
	redisstream.PageReader
	FirstAt(ctx context.Context, stream string, ms uint64) (redisstream.ID, bool, error)
	Seek(ctx context.Context, stream string, offset int64) (redisstream.ID, bool, error)
	MemoryUsage(ctx context.Context, streams []string, nodes int) ([]int64, error)
	RaiseStart(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, start int64) (int64, error)
	TrimHead(ctx context.Context, keys redisstream.Keys, c redisstream.Claim,
		h redisstream.TrimRequest) (int64, redisstream.ID, error)
	TrimAborts(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, below int64) error
	DropRewrite(ctx context.Context, keys redisstream.Keys, c redisstream.Claim) error
	MarkCompactedTier(ctx context.Context, keys redisstream.Keys, c redisstream.Claim) error
	MarkTableHistory(ctx context.Context, keys redisstream.Keys, c redisstream.Claim) error
	ForgetReferences(ctx context.Context, keys redisstream.Keys, c redisstream.Claim,
		seg redisstream.Segment, end int64) error
}

// retention applies a topic's retention settings to one partition in Redis: it raises the log start, drops or trims the
// data below it, and seals the open segment when that is due. Package upkeep does the same for the records that have
// been copied to the table.
//
// There are two kinds of limit. retention.ms and retention.bytes bound the whole log: they raise the log start, and the
// records below it are gone for consumers, even without a copy, unless the table keeps history (retention_history.go).
// local.retention.ms and local.retention.bytes only say how long a copied segment also stays in Redis, and never remove a
// record from the log.
//
// Raising the log start and freeing the memory are separate steps, in that order. A consumer thus gets
// OFFSET_OUT_OF_RANGE and never a silent gap, and after a crash the next tick finds what is left to free.
type retention struct {
	redis    retentionRedis
	leases   *bucketLeases
	statuses *statusReader
	sizes    *sizeTracker
	segments *segmentWriter
	observer Observer
	settings *planner.Settings
	log      *slog.Logger
}

// apply runs the steps that are due at a partition, and reads its status again after each.
func (r *retention) apply(ctx context.Context, t *tick.Target) error {
	for range maxSteps {
		if more, err := r.step(ctx, t); err != nil || !more {
			return err
		}
		if err := r.reread(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// reread brings a partition's status and size up to date.
func (r *retention) reread(ctx context.Context, t *tick.Target) error {
	if err := r.statuses.reload(ctx, t); err != nil {
		return err
	}
	return r.sizes.measure(ctx, []tick.Target{*t})
}

// step runs the first step that is due, and reports whether there was one.
func (r *retention) step(ctx context.Context, t *tick.Target) (more bool, err error) {
	z := r.sizes.of(t)

	// A changed setting is recorded in the partition's registry before anything is removed under it.
	if t.Config.CompactsInTable() && !t.Status.CompactedTier {
		return true, r.redis.MarkCompactedTier(ctx, t.Keys, t.Claim())
	}
	if t.Config.KeepsHistory && !t.Status.TableHistory {
		return true, r.redis.MarkTableHistory(ctx, t.Keys, t.Claim())
	}

	// A compaction pass has left a half-rewritten stream. If the topic is still compacted in Redis, that pass is
	// running, or the next one will clean up.
	if (t.Status.HasRewrite || t.Status.Compaction.Moving) && !t.Config.CompactsInRedis() {
		if err := r.leases.ensure(ctx); err != nil {
			return false, err
		}
		z.sealed = nil // these sizes were measured during the move
		return true, r.redis.DropRewrite(ctx, t.Keys, t.Claim())
	}

	// Free what is already expendable before deciding what else must go, because the size limits must see the sizes
	// that remain. Whole segments come first: dropping one is a single command, while a trim takes many.
	if err := r.measureForLocalRetention(ctx, t, z); err != nil {
		return false, err
	}
	if below := droppable(t, z); len(below) > 0 {
		return r.dropSegments(ctx, t, z, below)
	}
	if seg, ok := strandedReferences(t); ok {
		return true, r.dropReferences(ctx, t, seg)
	}
	if oldest := t.Status.OldestAbort; oldest > 0 && oldest < t.Status.LocalStart {
		if err := r.leases.ensure(ctx); err != nil {
			return false, err
		}
		return true, r.redis.TrimAborts(ctx, t.Keys, t.Claim(), t.Status.LocalStart)
	}
	// If the log starts in a gap there may be nothing to trim, and the steps below must still run.
	if number, due := trimDue(t, z); due {
		if more, err := r.trim(ctx, t, z, number); err != nil || more {
			return more, err
		}
	}

	// Raise the log start if retention requires it. The next step then frees the records below it. If it stays, all that
	// can be left to do is to seal the open segment.
	start, err := r.retainedStart(ctx, t, z)
	if err != nil {
		return false, err
	}
	if start <= t.Status.LogStart {
		return r.roll(ctx, t, z)
	}
	if same, err := r.streamsUnchanged(ctx, t); err != nil || !same {
		return err == nil, err
	}
	if t.Config.KeepsHistory {
		return r.expireThroughTable(ctx, t, z, start)
	}
	return r.raiseStart(ctx, t, start)
}

func (r *retention) raiseStart(ctx context.Context, t *tick.Target, start int64) (more bool, err error) {
	if err := r.leases.ensure(ctx); err != nil {
		return false, err
	}
	got, err := r.redis.RaiseStart(ctx, t.Keys, t.Claim(), start)
	return got > t.Status.LogStart, err
}

// streamsUnchanged reports whether no roll or move has taken entries from a stream since the target was read. A search
// would have missed those entries, and must not put them below the log start.
func (r *retention) streamsUnchanged(ctx context.Context, t *tick.Target) (bool, error) {
	now := *t
	err := r.statuses.reload(ctx, &now)
	r.statuses.markChanged(t.Ref)
	return now.Status.Open == t.Status.Open, err
}

// roll seals the open segment if that is due.
func (r *retention) roll(ctx context.Context, t *tick.Target, z *size) (more bool, err error) {
	if limit := t.Config.SegmentBytes; limit >= 0 && z.open > limit/2 {
		if err := r.sizes.measureExactly(ctx, t); err != nil { // an estimate may be wrong by half
			return false, err
		}
	}
	plan := planner.Make(planner.Input{
		Settings: *r.settings, Reasons: planner.SegmentLimit | planner.TargetLag,
		Partitions: []planner.Partition{r.sizes.forPlanner(t)},
	})
	if len(plan.Seals) == 0 {
		return false, nil
	}
	if err := r.leases.ensure(ctx); err != nil {
		return false, err
	}
	return r.segments.seal(ctx, t)
}

// measureForLocalRetention measures the open segment exactly if its size decides which segments local.retention.bytes
// drops.
func (r *retention) measureForLocalRetention(ctx context.Context, t *tick.Target, z *size) error {
	limit := t.Config.LocalRetentionBytes
	if !t.Config.RemoteStorage || limit < 0 || t.Status.TieredEnd <= t.Status.LocalStart || z.total() <= limit/2 {
		return nil
	}
	return r.sizes.measureExactly(ctx, t) // an estimate may be wrong by half
}

// dropSegments removes sealed segments, oldest first.
func (r *retention) dropSegments(ctx context.Context, t *tick.Target, z *size,
	segments []redisstream.Segment) (more bool, err error) {
	for _, seg := range segments {
		if err := r.leases.ensure(ctx); err != nil {
			return false, err
		}
		dropped, err := r.segments.drop(ctx, t, z, seg)
		if err != nil {
			return false, err
		}
		more = more || dropped
	}
	return more, nil
}

// retainedStart returns the log start that the topic's retention settings require.
func (r *retention) retainedStart(ctx context.Context, t *tick.Target, z *size) (start int64, err error) {
	start = t.Status.LogStart
	if t.Status.Compaction.Moving { // sizes and searches are unreliable until the move ends
		return start, nil
	}
	if cutoff, ok := t.Cutoff(); ok {
		start, err = r.startByTime(ctx, t, z, cutoff)
		if err != nil {
			return 0, err
		}
	}
	limit := t.Config.RetentionBytes
	if limit >= 0 && t.Config.Delete && (z.total() > limit/2 || t.Status.Layout == record.SharedLayout) {
		if err := r.sizes.measureExactly(ctx, t); err != nil { // an estimate may be wrong by half
			return 0, err
		}
		startBySize, err := r.startBySize(ctx, t, z)
		if err != nil {
			return 0, err
		}
		start = max(start, startBySize)
	}
	return min(start, t.End()), nil
}

// startByTime returns the first offset that retention.ms keeps.
func (r *retention) startByTime(ctx context.Context, t *tick.Target, z *size, cutoff uint64) (int64, error) {
	start, straddling, search := expiredStart(t, cutoff)
	lastSearchStands := z.firstRetained.Ms >= cutoff && int64(z.firstRetained.Seq) <= t.Status.LogStart
	if !search || lastSearchStands {
		return start, nil
	}
	id, found, err := r.redis.FirstAt(ctx, streamOf(t, straddling), cutoff)
	if err != nil || !found { // not found: it was trimmed or sealed meanwhile
		return start, err
	}
	if straddling < 0 {
		return max(start, int64(id.Seq)), nil
	}

	// If the first record to keep is also the first that the sealed segment still has, nothing has expired. The offsets
	// before it were removed by compaction, and moving the log start over them would reset a consumer positioned there.
	first, found, err := r.redis.Seek(ctx, streamOf(t, straddling), start)
	if err != nil {
		return 0, err
	}
	z.firstRetained = id
	if found && first.Seq >= id.Seq {
		z.firstRetained.Seq = uint64(start)
	}
	return max(start, int64(z.firstRetained.Seq)), nil
}

// startBySize returns the first offset that retention.bytes keeps. Within a stream it may remove too little,
// and the next step measures the remainder again.
func (r *retention) startBySize(ctx context.Context, t *tick.Target, z *size) (int64, error) {
	start, excess, number := oversizeStart(t, z)
	if start > t.Status.LogStart || float64(excess) <= sizeTolerance*float64(t.Config.RetentionBytes) {
		return start, nil
	}
	return r.offsetAfterBytes(ctx, t, number, excess)
}

// streamOf returns the key of a segment's stream. Number -1 means the open segment.
func streamOf(t *tick.Target, number int64) string {
	if number < 0 {
		return t.Keys.Stream
	}
	return t.Keys.Segment(number)
}

// offsetRange returns the first offset of a segment's stream and its number of entries. For a sealed segment that is
// its number of offsets, which is more if it has batches or gaps.
func offsetRange(t *tick.Target, number int64) (first, entries int64) {
	for _, seg := range t.Status.Segments {
		if seg.Number == number {
			return seg.Base, seg.Last - seg.Base + 1
		}
	}
	return int64(t.Status.First.Seq), t.Status.Length
}

// trim removes the head of a stream below the log start, in bounded steps.
func (r *retention) trim(ctx context.Context, t *tick.Target, z *size, number int64) (more bool, err error) {
	keep, found, err := r.redis.Seek(ctx, streamOf(t, number), t.Status.LogStart)
	if err != nil {
		return false, err
	}
	if !found { // the whole stream is below the log start
		keep = redisstream.ID{Ms: t.Status.Last.Ms, Seq: t.Status.Last.Seq + 1}
	}
	usages, err := r.redis.MemoryUsage(ctx, []string{streamOf(t, number)}, estimateNodes)
	if err != nil {
		return false, err
	}
	_, entries := offsetRange(t, number)
	mean := max(1, usages[0]/max(1, entries))
	head := redisstream.TrimRequest{
		Segment: number, Start: t.Status.LogStart, Keep: keep, Step: redisstream.TrimStep(mean),
	}
	if number >= 0 && t.Status.Layout != record.RecordLayout {
		head.Step = min(head.Step, batchTrimStep)
	}
	var trimmed int64
	defer func() { r.observer.RecordsTrimmed(r.trimmedRecords(ctx, t, number, trimmed)) }()
	for {
		if err := r.leases.ensure(ctx); err != nil {
			return more, err
		}
		removed, first, err := r.redis.TrimHead(ctx, t.Keys, t.Claim(), head)
		if err != nil {
			return more, err
		}
		if removed > 0 {
			more = true
			trimmed += removed
			r.segments.countFreed(removed * mean)
		}
		if (first == redisstream.ID{}) || !keep.After(first) || head.Step == 0 {
			return more, nil
		}
		if removed == 0 {
			head.GrowStep(first)
		}
	}
}
