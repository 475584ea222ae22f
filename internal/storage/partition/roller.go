package partition

import (
	"cmp"
	"errors"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// SegmentPolicy says when a partition's open segment is sealed. A value that is not positive sets no limit.
type SegmentPolicy struct {
	Bytes int64 // memory in Redis, plus referenced bytes
	Ms    int64 // age of the first record
}

const (
	// bytesPerWeight bounds Redis's memory per unit of weight. The highest measured with default node sizes is 1.38,
	// for records of 2 KiB. A higher measurement at run time overrides it.
	bytesPerWeight = 1.5
	// recordWeight is an entry's weight beyond its bytes: id, field names and timestamp.
	recordWeight = 40
	// refusedRollPause is the pause after Redis refused to measure or seal the segment.
	refusedRollPause = time.Second
	// racedRollPause is the pause after the worker sealed it first, or another broker fenced.
	racedRollPause = 100 * time.Millisecond
)

// weight estimates what a batch adds to a segment.
func (pb *pendingBatch) weight() int64 { return int64(pb.size()) + recordWeight*int64(pb.entries()) }

// segmentRoller decides when the leader seals the open segment. The bytes sent give an upper bound of the segment's
// size. Only when that exceeds the policy is the segment measured, and sealed if it really is full. It is guarded by
// Partition.mu.
type segmentRoller struct {
	known   bool // if false, measure before the next append
	number  int64
	bytes   int64   // at the last measurement, including referenced bytes
	memory  int64   // Redis's part of that
	added   int64   // weight sent since then
	rate    float64 // measured bytes per weight
	firstMs uint64  // append time of the first entry; 0 if empty

	busy    bool // a request is in flight, and appends wait for it
	sentAt  time.Duration
	retryAt time.Duration
}

// rollStep is what must happen before the next append.
type rollStep int

const (
	rollNone rollStep = iota
	rollWait
	rollMeasure
	rollSeal
)

// next returns the step needed before a batch with append time ms, and marks a measurement or roll as in flight.
func (r *segmentRoller) next(pb *pendingBatch, ms uint64, now time.Duration) rollStep {
	policy := pb.opt.Segment
	switch {
	case r.busy:
		return rollWait
	case policy.Bytes <= 0 && policy.Ms <= 0, now < r.retryAt, r.known && !r.mayBeDue(policy, pb.weight(), ms):
		return rollNone
	}
	r.busy, r.sentAt = true, now
	if r.known && r.added == 0 {
		return rollSeal
	}
	return rollMeasure
}

func (r *segmentRoller) mayBeDue(policy SegmentPolicy, weight int64, ms uint64) bool {
	switch {
	case r.firstMs == 0 && r.added == 0: // nothing to seal, however large the batch
		return false
	case policy.Ms > 0 && ms >= r.firstMs+uint64(policy.Ms):
		return true
	case policy.Bytes <= 0:
		return false
	case r.added == 0 && r.bytes > policy.Bytes-policy.Bytes/32: // the rest is not worth another measurement
		return true
	}
	return r.bytes+int64(float64(r.added+weight)*max(bytesPerWeight, r.rate)) > policy.Bytes
}

// capacity returns the weight that may be sent before the next measurement.
func (r *segmentRoller) capacity(policy SegmentPolicy) int64 {
	if policy.Bytes <= 0 || !r.known {
		return math.MaxInt64
	}
	return int64(float64(policy.Bytes-r.bytes)/max(bytesPerWeight, r.rate)) - r.added
}

func (r *segmentRoller) sent(weight int64, ms uint64) {
	r.added += weight
	r.firstMs = cmp.Or(r.firstMs, ms)
}

func (r *segmentRoller) measured(w redisstream.OpenSegmentSize) {
	r.memory = w.Bytes
	w.Bytes += w.Referenced
	if r.known && w.Open == r.number && r.added > 0 && w.Bytes > r.bytes {
		r.rate = float64(w.Bytes-r.bytes) / float64(r.added)
	}
	r.known = true
	r.number = w.Open
	r.bytes = w.Bytes
	r.added = 0
	r.firstMs = w.First.Ms
}

// opened records that the open segment is empty and has this number.
func (r *segmentRoller) opened(number int64) {
	*r = segmentRoller{known: true, number: number, rate: r.rate}
}

// failed invalidates the segment's size after a failed request. It returns Redis's refusal, if that was the cause.
func (r *segmentRoller) failed(err error, now time.Duration) *redisio.RefusedError {
	r.known = false
	refused, isRefused := errors.AsType[*redisio.RefusedError](err)
	if errors.Is(err, redisstream.ErrNotOpen) {
		r.retryAt = now + racedRollPause
	} else if isRefused {
		r.retryAt = now + refusedRollPause
	}
	return refused
}

// abandon stops waiting for the request in flight, which Redis may or may not have executed.
func (r *segmentRoller) abandon() { r.known, r.busy = r.known && !r.busy, false }

func (r *segmentRoller) beginTerm(stillValid bool) {
	r.known = r.known && stillValid
	r.busy = false
	r.retryAt = 0
}

func (r *segmentRoller) stalled(now, timeout time.Duration) bool {
	return r.busy && now-r.sentAt > timeout
}
