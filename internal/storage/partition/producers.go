package partition

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// producerState is the idempotent producer state of one partition. It is guarded by Partition.mu.
type producerState struct {
	known map[int64]producer
	// refused holds each producer's first failed batch. Where any sequence would be accepted, the batches pipelined behind it
	// must not overtake its retry.
	refused   map[int64]failure
	failover  failover
	rewound   bool // records were lost although the server seemed the same, as behind a proxy
	max       int
	expiredMs int64 // when idle producers were last expired
}

// failure is a batch that was answered with a retriable error.
type failure struct {
	epoch    int16
	sequence int32
	arrived  time.Duration
	err      error
}

// failureTTL is how long a failure holds back later batches. After that its retry has gone to another broker.
const failureTTL = 30 * time.Second

// failover records where the log ended when the current Redis server took it over. Acknowledged batches may have been lost there.
type failover struct {
	server string // checksum of the server's identity; empty if unknown
	offset int64
}

// observe records that the log, ending at end, was loaded from the given server.
func (f *failover) observe(id redisstream.Identity, end int64) {
	server := strconv.FormatUint(uint64(crc32.ChecksumIEEE(fmt.Append(nil, id))), 16)
	if f.server != "" && f.server != server {
		f.offset = end
	}
	f.server = server
}

func newProducerState(limit int) producerState {
	return producerState{known: map[int64]producer{}, refused: map[int64]failure{}, max: limit}
}

// check compares a batch with the log and with the group being built. An unknown producer may start at any sequence, as in
// Kafka. A known one may skip ahead once after a failover, which may have lost the batches in between.
func (ps *producerState) check(w *pending, staged map[int64]*producer) verdict {
	b := w.batch
	if b.ProducerID < 0 {
		return verdict{}
	}
	p, known := ps.known[b.ProducerID]
	if s := staged[b.ProducerID]; s != nil {
		p, known = *s, true
	}
	var v verdict
	if known {
		if v = p.check(b); !errors.Is(v.err, ErrOutOfOrderSequence) {
			return v
		}
	}
	switch f, overtakes := ps.overtakes(w); {
	case overtakes && known && !errors.Is(f.err, ErrStorage):
		// After a timeout or a change of leader, an earlier batch may be in the log without the producer knowing. A sequence
		// error would make librdkafka start a new epoch and write that batch again.
		return verdict{err: fmt.Errorf("sequence %d must be retried first: %w", f.sequence, f.err)}
	case overtakes:
		return verdict{err: fmt.Errorf("%w: %d before %d, which failed, was tried again", ErrOutOfOrderSequence, b.BaseSequence, f.sequence)}
	case p.lastBefore(ps.failover.offset) && p.precedes(b.ProducerEpoch, b.BaseSequence):
		return verdict{}
	}
	return v
}

// overtakes returns the failure of an earlier batch of the same producer that has not been retried, if there is one.
func (ps *producerState) overtakes(w *pending) (failure, bool) {
	b := w.batch
	f, ok := ps.refused[b.ProducerID]
	return f, ok && w.began-f.arrived < failureTTL && b.ProducerEpoch == f.epoch && after(b.BaseSequence, f.sequence)
}

// failed records that a batch was answered with a retriable error.
func (ps *producerState) failed(w *pending, err error) {
	if _, later := ps.overtakes(w); later || w.batch.ProducerID < 0 {
		return
	}
	if len(ps.refused) >= ps.max {
		clear(ps.refused)
	}
	ps.refused[w.batch.ProducerID] = failure{w.batch.ProducerEpoch, w.batch.BaseSequence, max(w.began, ps.refused[w.batch.ProducerID].arrived), err}
}

// stage returns a producer's working copy among a group's staged producers.
func (ps *producerState) stage(staged map[int64]*producer, id int64) *producer {
	if staged[id] == nil {
		staged[id] = new(ps.known[id])
	}
	return staged[id]
}

// commit makes a group's producers the known ones.
func (ps *producerState) commit(staged map[int64]*producer) {
	for id, p := range staged {
		ps.known[id] = *p
		if f, ok := ps.refused[id]; ok && !p.precedes(f.epoch, f.sequence) {
			delete(ps.refused, id)
		}
	}
}

// expireIfDue runs expire at intervals, or when there are clearly too many producers.
func (ps *producerState) expireIfDue(nowMs, maxIdleMs int64) []string {
	if nowMs-ps.expiredMs < min(maxIdleMs/2, time.Minute.Milliseconds()) && len(ps.known) <= ps.max+ps.max/10 {
		return nil
	}
	ps.expiredMs = nowMs
	return ps.expire(nowMs - maxIdleMs)
}

// expire forgets producers not used since before, and the longest idle beyond the limit. It returns their fields.
func (ps *producerState) expire(beforeMs int64) []string {
	var gone []string
	for id, p := range ps.known {
		if p.usedMs < beforeMs {
			delete(ps.known, id)
			gone = append(gone, producerField(id), timestampField(id))
		}
	}
	excess := len(ps.known) - ps.max
	if excess <= 0 {
		return gone
	}
	type idle struct{ id, usedMs int64 }
	all := make([]idle, 0, len(ps.known))
	for id, p := range ps.known {
		all = append(all, idle{id, p.usedMs})
	}
	slices.SortFunc(all, func(a, b idle) int { return int(min(max(a.usedMs-b.usedMs, -1), 1)) })
	for _, p := range all[:excess] {
		delete(ps.known, p.id)
		gone = append(gone, producerField(p.id), timestampField(p.id))
	}
	return gone
}

// dropVoid forgets batches in a void.
func (ps *producerState) dropVoid(v void) {
	for id, p := range ps.known {
		if p.dropVoid(v) {
			ps.known[id] = p
		} else {
			delete(ps.known, id)
		}
	}
}

// describe lists the known producers by id.
func (ps *producerState) describe() (list []ProducerState) {
	for _, id := range slices.Sorted(maps.Keys(ps.known)) {
		p := ps.known[id]
		state := ProducerState{ID: id, Epoch: p.epoch, LastSequence: -1, LastMs: p.timestamp}
		if p.n > 0 {
			state.LastSequence = p.window[p.n-1].last
		}
		list = append(list, state)
	}
	return list
}
