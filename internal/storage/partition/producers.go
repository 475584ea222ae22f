package partition

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// producerState is the idempotent producer state of one partition. It is guarded by Partition.mu.
type producerState struct {
	known map[int64]producer
	// refused holds each producer's failed batches, until the last of them is stored. Even where any sequence would be
	// accepted, the batches pipelined behind them must not overtake their retries.
	refused   map[int64]failure
	failover  failover
	rewound   bool // records were lost although the server seemed the same, as behind a proxy
	max       int
	expiredMs int64 // when idle producers were last expired
	removing  bool  // the deletion of expired producers' fields is yet to be sent

	open          openTxns
	transactional bool // the state hash has fields about transactions
}

// failover records where the log ended when the current Redis server took it over. Acknowledged batches may have been
// lost there.
type failover struct {
	server string // checksum of the server's identity; empty if unknown
	offset int64
}

// observe records that the log, ending at end, was loaded from the given server.
func (f *failover) observe(id redisio.Identity, end int64) {
	server := strconv.FormatUint(uint64(crc32.ChecksumIEEE(fmt.Append(nil, id))), 16)
	if f.server != "" && f.server != server {
		f.offset = end
	}
	f.server = server
}

func newProducerState(limit int) producerState {
	return producerState{known: map[int64]producer{}, refused: map[int64]failure{}, max: limit}
}

// stage returns a producer's working copy among a group's staged producers.
func (ps *producerState) stage(staged map[int64]*producer, id int64) *producer {
	if staged[id] == nil {
		staged[id] = new(ps.known[id])
	}
	return staged[id]
}

// commit applies a group's staged producers.
func (ps *producerState) commit(staged map[int64]*producer) {
	for id, p := range staged {
		ps.known[id] = *p
		if f, ok := ps.refused[id]; ok && !p.precedes(f.epoch, f.last) {
			delete(ps.refused, id)
		}
	}
}

// expireIfDue runs expire at intervals, or when there are clearly too many producers.
func (ps *producerState) expireIfDue(nowMs, maxIdleMs int64) []string {
	if nowMs-ps.expiredMs < min(maxIdleMs/2, time.Minute.Milliseconds()) &&
		len(ps.known)-len(ps.open) <= ps.max+ps.max/10 {
		return nil
	}
	ps.expiredMs = nowMs
	return ps.expire(nowMs - maxIdleMs)
}

// expire removes the producers that were last used before beforeMs, and then the least recently used ones that exceed
// the limit. It returns the names of their state fields. Producers with an open transaction are neither counted nor
// removed.
func (ps *producerState) expire(beforeMs int64) []string {
	var fields []string
	for id, p := range ps.known {
		if p.idleSince(beforeMs) {
			fields = ps.remove(id, fields)
		}
	}
	excess := len(ps.known) - len(ps.open) - ps.max
	if excess <= 0 {
		return fields
	}
	type idle struct{ id, usedMs int64 }
	all := make([]idle, 0, len(ps.known))
	for id, p := range ps.known {
		if !p.txn.open {
			all = append(all, idle{id, p.usedMs})
		}
	}
	slices.SortFunc(all, func(a, b idle) int { return int(min(max(a.usedMs-b.usedMs, -1), 1)) })
	for _, p := range all[:excess] {
		fields = ps.remove(p.id, fields)
	}
	return fields
}

// hasIdle reports whether a producer was last used before beforeMs and may expire.
func (ps *producerState) hasIdle(beforeMs int64) bool {
	for _, p := range ps.known {
		if p.idleSince(beforeMs) {
			return true
		}
	}
	return false
}

func (p *producer) idleSince(ms int64) bool { return p.usedMs < ms && !p.txn.open }

// remove deletes a producer and appends the names of its state fields.
func (ps *producerState) remove(id int64, fields []string) []string {
	if ps.known[id].txn != (txnState{}) {
		fields = append(fields, txnField(id))
	}
	delete(ps.known, id)
	return append(fields, producerField(id), timestampField(id))
}

// dropVoid removes the batches in a void range.
func (ps *producerState) dropVoid(v voidRange) {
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
		state := ProducerState{
			ID: id, Epoch: p.epoch, LastSequence: -1, LastMs: p.timestamp, TxnStartOffset: -1, CoordinatorEpoch: -1,
		}
		if p.txn.open {
			state.TxnStartOffset = p.txn.first
		}
		if p.txn.marked {
			state.CoordinatorEpoch = p.txn.coordinatorEpoch
		}
		if p.n > 0 {
			state.LastSequence = p.window[p.n-1].last
		}
		list = append(list, state)
	}
	return list
}
