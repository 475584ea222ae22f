package partition

import (
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// appendGroup is the batches that one MULTI appends, with the state that the partition has once it succeeds.
type appendGroup struct {
	conn    redisio.Conn
	append  redisstream.Append
	items   []groupItem
	end     int64 // offset after the last record
	epoch   int32
	entries int
	bytes   int
	weight  int64
	sentAt  time.Duration
	outcome outcome
	repairs bool // its batches are those that Redis has lost

	producers  map[int64]*producer
	times      timeIndex
	dictionary uint32 // of the last values that use one

	open          openTxns
	transactional bool // the partition has had a transaction
}

// outcome is a fence's finding about a group whose reply was lost.
type outcome int

const (
	undecided  outcome = iota
	landed             // it is in the log
	absent             // it is not, and can no longer land
	unknowable         // leadership or the Redis server changed in between
)

// groupItem is one batch of a group. Retries that arrived before it was sent share its outcome.
type groupItem struct {
	first   *pendingBatch
	retries []*pendingBatch
	base    int64
	gap     int64 // empty offsets before base
	cursor  cursor
	marker  *redisstream.Marker
}

// waiters iterates over the batch and its retries.
func (it *groupItem) waiters(yield func(*pendingBatch) bool) {
	if yield(it.first) {
		slices.Values(it.retries)(yield)
	}
}

// fits reports whether the group can take another batch. The first one always fits.
func (g *appendGroup) fits(pb *pendingBatch, limits *Settings, maxWeight int64) bool {
	if len(g.items) == 0 {
		return true
	}
	return g.canJoin(pb) &&
		g.entries+pb.entries() <= limits.MaxGroupRecords &&
		g.bytes+pb.size() <= limits.MaxGroupBytes &&
		g.weight+pb.weight() <= maxWeight
}

// add assigns the next offsets to a batch, or those of its position.
func (g *appendGroup) add(pb *pendingBatch, producers *producerState) {
	b := pb.batch
	ms := int64(g.append.Ms)
	timestamp := b.MaxTimestamp
	if pb.opt.LogAppendTime {
		timestamp = ms
	}
	item := groupItem{first: pb, base: g.end, cursor: pb.cursor()}
	if at := pb.opt.At; at != nil {
		item.base, item.gap = at.Base, at.Base-g.end
	}
	switch {
	case pb.marker != nil && pb.opt.At != nil:
		item.marker = skipMarker()
	case pb.marker != nil:
		item.marker = g.endTxn(producers.stage(g.producers, pb.marker.ProducerID), pb.marker)
	case b.ProducerID >= 0:
		p := producers.stage(g.producers, b.ProducerID)
		p.add(b, item.base, ms, timestamp)
		if b.Transactional {
			g.joinTxn(&p.txn, pb.opt.TxnSerial)
		}
	}
	pb.restartTimeout(g.sentAt)
	g.items = append(g.items, item)
	g.end = item.base + pb.span()
	g.entries += pb.entries()
	g.bytes += pb.size()
	g.weight += pb.weight()
	g.times.add(g.end-1, item.gap+pb.span(), timestamp)
}

// addRetry attaches a duplicate to the batch at offset base, and reports whether that batch is in this group.
func (g *appendGroup) addRetry(pb *pendingBatch, base int64) bool {
	for i := range g.items {
		if it := &g.items[i]; it.base == base {
			it.retries = append(it.retries, pb)
			return true
		}
	}
	return false
}

// finish completes the append with the records, their dictionaries and the state fields.
func (g *appendGroup) finish(lastDictionary uint32, fields []field) {
	g.append.Sources = make([]redisstream.Source, 0, len(g.items))
	for i := range g.items {
		it := &g.items[i]
		source := g.source(it)
		source.Gap, source.Holes = it.gap, int64(it.first.batch.Holes)
		g.append.Sources = append(g.append.Sources, source)
	}
	g.attachDictionaries(lastDictionary)
	g.append.Fields = fields
}
