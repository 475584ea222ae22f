package partition

import (
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// patientTimeout is the clients' default request timeout. It bounds how long their batches can hold the broker's memory.
const patientTimeout = 30 * time.Second

// pendingBatch is a batch whose producer is waiting for the response.
type pendingBatch struct {
	batch    *batch.Batch
	frames   *frames           // its compressed values; nil if they are stored uncompressed
	upload   *upload           // nil unless it goes to an L0 object
	marker   *Marker           // if set, batch becomes its control batch
	server   *redisio.Identity // when a commit marker arrived; nil for all else
	opt      AppendOptions
	done     func(Appended, error) // nil once called
	began    time.Duration
	deadline time.Duration // 0 for none
	number   uint64        // position among the partition's arrivals
	sent     bool          // to Redis, at least once
	stamped  bool          // it is appended again, and keeps its offsets, leader epoch and time
}

// span returns the number of offsets from the batch's first record to its last.
func (pb *pendingBatch) span() int64 { return int64(pb.batch.Count) + int64(pb.batch.Holes) }

// setDeadline applies the shorter of the client's and the broker's timeout; 0 means none.
func (pb *pendingBatch) setDeadline(timeout time.Duration) {
	if pb.opt.Patient && pb.opt.TimeoutMs > 0 {
		timeout = patientTimeout
	}
	if client := time.Duration(pb.opt.TimeoutMs) * time.Millisecond; client > 0 && (timeout == 0 || client < timeout) {
		timeout = client
	}
	if timeout > 0 {
		pb.deadline = pb.began + timeout
	}
}

func (pb *pendingBatch) expired(now time.Duration) bool {
	return pb.deadline > 0 && pb.deadline <= now && !pb.uploading()
}

// blocked returns the error of an earlier batch that this one must not overtake, or nil.
func (pb *pendingBatch) blocked() error {
	if pb.opt.Order == nil {
		return nil
	}
	return pb.opt.Order.Blocked()
}

// restartTimeout gives a batch its full timeout again when it is first sent. Under overload, batches leave the queue
// just before their deadline. Without this they would be written, reported as timed out, and written again by the
// producer's retry.
//
// Only idempotence makes that retry harmless. Other batches wait longer, within the client's own timeout, so that a
// Redis that pauses for a fork or a slow disk does not duplicate them.
func (pb *pendingBatch) restartTimeout(now time.Duration) {
	const longerWithoutIdempotence = 4
	if pb.deadline > 0 && !pb.sent {
		timeout := pb.deadline - pb.began
		if pb.batch.ProducerID < 0 {
			client := time.Duration(pb.opt.TimeoutMs) * time.Millisecond
			timeout = max(timeout, min(longerWithoutIdempotence*timeout, client))
		}
		pb.deadline = now + timeout
	}
	pb.sent = true
}

// detach separates the producer from a batch that is still in flight, so that responding does not free the records.
func (pb *pendingBatch) detach() *pendingBatch {
	d := &pendingBatch{batch: &batch.Batch{Count: pb.batch.Count}, done: pb.done, began: pb.began}
	pb.done = nil
	return d
}

// result describes the batch as appended at offset base and time ms.
func (pb *pendingBatch) result(base, ms, logStart int64) Appended {
	if !pb.opt.LogAppendTime {
		ms = -1
	}
	return Appended{BaseOffset: base, LogStartOffset: logStart, AppendTime: ms}
}

// finish frees the records and responds, unless the producer has had its response.
func (pb *pendingBatch) finish(e *env, result Appended, err error) {
	pb.release()
	if done := pb.done; done != nil {
		pb.done = nil
		e.observer.AppendDone(int(pb.batch.Count), len(pb.batch.Raw), e.now()-pb.began, err)
		done(result, err)
	}
}
