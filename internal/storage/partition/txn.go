package partition

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Marker ends a producer's transaction on one partition.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	Commit           bool
	CoordinatorEpoch int32
	// Serial numbers a producer's transactions, so that a marker may be repeated at any time. An administrator's marker
	// has serial 0 and is checked by its epochs.
	Serial int64
	// BumpsEpoch means that a marker with serial 0 closes a transaction only with a higher epoch (KIP-1228).
	BumpsEpoch bool
}

// WriteMarker appends a marker after the producer's queued batches, even if Redis is full. done is called exactly once,
// with nil when the high watermark has passed the marker or the one that it repeats.
func (m *Manager) WriteMarker(ref Ref, marker Marker, opt AppendOptions, done func(error)) {
	p, err := m.get(ref)
	if err != nil {
		done(err)
		return
	}

	pb := p.pendingMarker(marker, opt, func(_ Appended, err error) { done(err) })
	if marker.Commit {
		pb.server = new(p.env.localStore.IdentityOf(p.keys.Stream))
	}
	p.enqueue(pb)
}

// checkServer refuses a commit marker that has waited through a restart or failover. The new server may lack the
// decision and some of the records, so the coordinator must look again.
func (pb *pendingBatch) checkServer(current redisio.Identity) error {
	if pb.server == nil || *pb.server == current || *pb.server == (redisio.Identity{}) {
		return nil
	}
	return fmt.Errorf("%w: redis has changed since the commit was decided", ErrNotLeader)
}

func (p *Partition) pendingMarker(marker Marker, opt AppendOptions, done func(Appended, error)) *pendingBatch {
	return &pendingBatch{
		marker: &marker, batch: &batch.Batch{
			Count: 1, ProducerID: -1, MaxTimestamp: -1, Raw: make([]byte, batch.MarkerSize),
		},
		// Without a segment policy it causes no roll, which would cost round trips.
		opt: AppendOptions{
			AllReplicas: true, MinReplicas: opt.MinReplicas, TimeoutMs: opt.TimeoutMs, Layout: record.BatchLayout,
		},
		done: done, began: p.env.now(),
	}
}

// OpenTransaction returns the serial of the producer's open or queued transaction at this epoch, or 0 if memory has
// none.
func (m *Manager) OpenTransaction(ref Ref, producerID int64, epoch int16) (serial int64) {
	p, err := m.get(ref)
	if err != nil {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.currentLocked() || !p.leader.term.leased(p.env.now()) { // another leader may have ended it
		return 0
	}
	known := p.producers.known[producerID]
	if known.txn.open && known.epoch == epoch {
		serial = known.txn.serial
	}
	for pb := range p.queue.all {
		switch {
		case pb.marker != nil && pb.marker.ProducerID == producerID:
			return 0
		case pb.batch.ProducerID == producerID && pb.batch.ProducerEpoch == epoch &&
			pb.opt.TxnSerial > known.txn.serial:
			serial = max(serial, pb.opt.TxnSerial)
		}
	}
	return serial
}

// txnState is a producer's latest transaction on a partition. It is zero for a producer that has had none.
type txnState struct {
	serial           int64 // the highest of any batch or marker
	first            int64 // offset of the open transaction's first record
	coordinatorEpoch int32 // of the last marker
	open             bool
	marked           bool // there has been a marker
}

// ended reports whether the transaction with this serial can have no more entries.
func (t *txnState) ended(serial int64) bool {
	if serial != t.serial {
		return serial < t.serial
	}
	return !t.open
}

// checkBatch refuses a batch that no marker would follow, and a plain batch inside a transaction. mayLackMarker means
// that the partition's server has changed since the producer's last batch.
func (t *txnState) checkBatch(pb *pendingBatch, mayLackMarker bool) error {
	switch b := pb.batch; {
	case b.Transactional && (b.ProducerID < 0 || t.ended(pb.opt.TxnSerial)):
		return fmt.Errorf("%w: the transaction of producer %d has ended on this partition", ErrInvalidTxnState,
			b.ProducerID)
	case b.Transactional && t.open && pb.opt.TxnSerial > t.serial && !mayLackMarker:
		// The coordinator's server has lost this participant, so the abort did not come here. The next marker ends both
		// transactions, and must not be a commit.
		return ErrTxnInterrupted
	case !b.Transactional && t.open:
		return fmt.Errorf("%w: producer %d sent a non-transactional batch during a transaction", ErrInvalidTxnState,
			b.ProducerID)
	}
	return nil
}

func (p *producer) checkMarker(m *Marker) verdict {
	switch {
	case m.ProducerID < 0:
		return rejectf(ErrInvalidRecord, "marker of producer %d", m.ProducerID)
	case m.Serial > 0:
		return verdict{duplicate: p.txn.ended(m.Serial)}
	case m.ProducerEpoch < p.epoch, m.BumpsEpoch && p.txn.open && m.ProducerEpoch == p.epoch:
		return rejectf(ErrInvalidProducerEpoch, "marker with epoch %d after %d", m.ProducerEpoch, p.epoch)
	case p.txn.marked && m.CoordinatorEpoch < p.txn.coordinatorEpoch:
		return rejectf(ErrCoordinatorFenced, "epoch %d after %d", m.CoordinatorEpoch, p.txn.coordinatorEpoch)
	}
	return verdict{}
}

// openTxns holds the first offsets of the open transactions, in order. An appendGroup shares the array, so elements
// never change.
type openTxns []int64

// stable returns the last stable offset of a log that ends at end, if all its markers are replicated.
func (o openTxns) stable(end int64) int64 {
	if len(o) == 0 {
		return end
	}
	return min(o[0], end)
}

func (o openTxns) watermarks(end int64) watermarks { return watermarks{end, o.stable(end)} }

// joinTxn makes the batch at the group's end part of its producer's transaction.
func (g *appendGroup) joinTxn(t *txnState, serial int64) {
	t.serial = serial
	g.transactional = true
	if !t.open {
		t.open = true
		t.first = g.end
		g.open = append(g.open, g.end)
	}
}

// endTxn applies the marker at the group's end, and returns it as it is stored.
func (g *appendGroup) endTxn(p *producer, m *Marker) *redisstream.Marker {
	stored := &redisstream.Marker{Control: record.Control{
		ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Commit: m.Commit,
		CoordinatorEpoch: m.CoordinatorEpoch,
	}}
	if p.txn.open {
		g.open = slices.DeleteFunc(slices.Clone(g.open), func(first int64) bool { return first == p.txn.first })
		if !m.Commit {
			stored.Abort = &redisstream.Abort{
				ProducerID: m.ProducerID, First: p.txn.first, Marker: g.end, Stable: g.open.stable(g.end + 1),
			}
		}
	}
	if m.ProducerEpoch > p.epoch {
		p.epoch, p.n = m.ProducerEpoch, 0
	}
	p.txn = txnState{serial: max(p.txn.serial, m.Serial), coordinatorEpoch: m.CoordinatorEpoch, marked: true}
	p.usedMs = int64(g.append.Ms)
	p.timestamp = p.usedMs
	g.transactional = true
	return stored
}

// canJoin reports whether pb may join a group that is not empty. Markers are written by a script, batches by a MULTI. A
// repeated marker waits for the outcome of the original.
func (g *appendGroup) canJoin(pb *pendingBatch) bool {
	if pb.marker == nil {
		return g.items[0].marker == nil
	}
	return g.items[0].marker != nil && len(g.items) < redisstream.MaxMarkers && g.producers[pb.marker.ProducerID] == nil
}

// mayOvertake reports whether pb is a marker that need not wait for the upload of an earlier batch.
func (pb *pendingBatch) mayOvertake(earlier *pendingBatch) bool {
	return pb.marker != nil && earlier.uploading() && earlier.batch.ProducerID != pb.marker.ProducerID
}
