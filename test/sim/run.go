package sim

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// steps is the number of random steps in a run.
const steps = 400

// Run simulates one seed and returns the violations found.
func Run(seed uint64, opt Options, redis *redisConn, reads *redisstream.Store) ([]string, Stats) {
	w := newWorld(seed, opt, redis, reads)
	txns := newTransactions(w)
	for step := range steps {
		if w.step(step); opt.Transactions && w.chance(0.5) {
			txns.step(w.brokers[w.rnd.IntN(len(w.brokers))])
			w.deliver()
			w.confirm()
		}
	}
	if w.drain(); opt.Transactions {
		txns.finish()
	}
	w.checkLog()
	violations := make([]string, 0, len(w.violations))
	for b := range w.violations {
		violations = append(violations, b)
	}
	slices.Sort(violations)
	w.stats.Failovers-- // the initial identity is not a failover
	return violations, w.stats
}

func (w *world) step(step int) {
	if w.opt.Failover && step%80 == 40 {
		w.takeSnapshot()
	}
	if w.opt.Failover && step%80 == 60 && w.chance(0.7) {
		w.failover()
	}
	b := w.brokers[w.rnd.IntN(len(w.brokers))]
	if w.opt.Move && w.chance(0.1) {
		b.moved = w.chance(0.4)
		b.Rebalance()
	}
	if len(w.store.uploads) > 0 && w.chance(0.3) {
		w.finishUpload()
	}
	switch x := w.rnd.Float64(); {
	case x < 0.45:
		w.deliver()
	case x < 0.55:
		w.plain.send(b)
	case x < 0.65:
		w.idempotent[w.rnd.IntN(len(w.idempotent))].step()
	case x < 0.73:
		w.readers[w.rnd.IntN(len(w.readers))].step()
	case x < 0.80:
		w.advance([]uint64{0, 0, 1, 1, 5}[w.rnd.IntN(5)])
	case x < 0.82:
		w.advance(40)
	case x < 0.86:
		b.timeOut()
	case x < 0.88:
		w.refreshTopic(b)
	case x < 0.90:
		w.confirm()
	case x < 0.92 && w.opt.Roll:
		w.roll()
	case x < 0.94 && w.opt.Foreign:
		w.addForeignEntry()
	case x < 0.95 && w.opt.Recreate:
		w.recreate()
	case x < 0.97 && len(w.deletions) > 0:
		w.delete(w.maybe)
	case x < 0.96 && w.opt.Refuse: // Redis's clock jumps
		w.redisMs += uint64(w.rnd.IntN(200))
		w.redisMs -= uint64(w.rnd.IntN(150))
	default:
		b.Tick()
	}
}

// advance advances Redis's clock by ms, and each broker's clock at its own pace.
func (w *world) advance(ms uint64) {
	w.redisMs += ms
	for _, b := range w.brokers {
		b.advance(ms)
		b.Tick()
	}
}

// refreshTopic informs a broker of the topic's current incarnation.
func (w *world) refreshTopic(b *broker) { b.incarnation = len(w.incarnations) - 1 }

// roll seals the open segment, on a connection of its own.
func (w *world) roll() {
	open := int64(0)
	if v := w.redis.do("HGET", w.keys().Segments, "open"); !v.Null {
		open, _ = strconv.ParseInt(v.Str, 10, 64)
	}
	c := &conn{w: w, identity: w.identity}
	w.conns = append(w.conns, c)
	q := redisstream.RollRequest{
		TopicID: topicHex(w), Open: open, Token: w.redis.do("HGET", w.keys().Leader, "token").Str, Bytes: -1,
		MaxTimestamp: -1,
	}
	redisstream.Roll(c, w.keys(), q, func(_ redisstream.Segment, rolled bool, _ error) {
		if rolled {
			w.stats.Rolls++
		}
	})
}

func topicHex(w *world) string {
	id := w.currentRef().ID
	return strings.ReplaceAll(id.String(), "-", "")
}

// recreate deletes and recreates the topic through one broker. The others learn of it later.
func (w *world) recreate() {
	b := w.brokers[w.rnd.IntN(len(w.brokers))]
	old := w.currentRef()
	w.newIncarnation()
	if w.chance(0.5) {
		w.refreshTopic(b)
	}
	w.deletions = append(w.deletions, deletion{b, old})
	w.delete(w.maybe)
}

// deletion is a pending partition deletion that a broker must finish, as its worker would.
type deletion struct {
	b   *broker
	ref partition.Ref
}

// noWait is an already cancelled context, for calls that must not wait: no time passes within a step.
var noWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// delete tries to finish pending deletions. A deletion waits while its broker has an append in flight and may be
// delayed arbitrarily, so a later incarnation can be deleted before an earlier one.
func (w *world) delete(due func() bool) {
	left := w.deletions[:0]
	for _, d := range w.deletions {
		if !due() || d.b.DeletePartition(noWait, d.ref) != nil { // retry later, as the worker does
			left = append(left, d)
		}
	}
	w.deletions = left
}

func (w *world) maybe() bool { return w.chance(0.6) }
func always() bool           { return true }

// drain runs until all pending work has completed.
func (w *world) drain() {
	w.opt.Refuse = false
	for range 20_000 {
		w.delete(always)
		if !w.deliver() && !w.confirm() && !w.finishUpload() && !w.expireLeases() && len(w.deletions) == 0 {
			return
		}
	}
	w.violation("the brokers never become idle")
}

// expireLeases advances all clocks by one lease and reports whether any work is pending.
func (w *world) expireLeases() bool {
	busy := false
	for _, b := range w.brokers {
		b.clock += leaseMs * 1e6
		busy = b.Tick() || busy
	}
	w.redisMs += leaseMs
	return busy || slices.ContainsFunc(w.conns, func(c *conn) bool { return len(c.queue) > 0 })
}

// checkLog compares the log in Redis with the results that clients received.
func (w *world) checkLog() {
	for _, s := range w.skipped {
		if s.incarnation == len(w.incarnations) && !w.mayBeEmpty(s.from, s.to) {
			w.violation("a reader saw a gap")
		}
	}
	log := w.readLog()
	at := map[string]int64{}
	next := int64(0)
	for _, e := range log {
		if !w.mayBeEmpty(next, e.offset) {
			w.violation("offsets are not dense")
		}
		next = e.offset + 1
		incarnation, _, _ := strings.Cut(e.value, ".")
		if incarnation != strconv.Itoa(len(w.incarnations)-1) {
			w.violation("a record belongs to another topic incarnation")
		}
		if _, twice := at[e.value]; twice {
			w.violation("a record appears twice")
		}
		at[e.value] = e.offset
		if saw, ok := w.seen[e.offset]; ok && saw != e.value {
			w.violation("a reader saw a record that is not in the log")
		}
	}
	for value, offset := range w.acked {
		if got, ok := at[value]; !ok || got != offset {
			w.trace("acknowledged", value, "at", offset, "is at", got, ok)
			w.violation("an acknowledged record is not at its offset")
		}
	}
	w.checkOrder(log)
}

// mayBeEmpty reports whether the offsets in [from, to) may lack records: foreign entries can have taken them, or a
// broker has reported them lost.
func (w *world) mayBeEmpty(from, to int64) bool {
	if w.stats.ForeignEntries > 0 {
		return true
	}
	ref := w.incarnations[len(w.incarnations)-1]
	for offset := from; offset < to; offset++ {
		covers := func(l partition.Loss) bool { return l.Ref == ref && l.From <= offset && offset < l.To }
		if !slices.ContainsFunc(w.gaps, covers) {
			return false
		}
	}
	return from <= to
}

// checkOrder checks the order of each idempotent producer's records.
func (w *world) checkOrder(log []seenRecord) {
	last := map[string]int{}
	for _, e := range log {
		part := strings.Split(e.value, ".")
		if len(part) != 3 || !strings.HasPrefix(part[1], "i") {
			continue
		}
		n, _ := strconv.Atoi(part[2])
		if before, ok := last[part[1]]; ok && n <= before {
			w.violation("an idempotent producer's records are out of order")
		} else if ok && !w.allLost(part[0]+"."+part[1]+".", before+1, n) {
			w.violation("an idempotent producer's records have a gap")
		}
		last[part[1]] = n
	}
}

// allLost reports whether a producer's sequences in [from, to) were all acknowledged and then lost in a failover.
func (w *world) allLost(producer string, from, to int) bool {
	for n := from; n < to; n++ {
		if !w.lost[producer+strconv.Itoa(n)] {
			return false
		}
	}
	return true
}

// readLog reads the partition's streams, skipping foreign entries and entries whose offset does not increase.
func (w *world) readLog() []seenRecord {
	var log []seenRecord
	view, err := w.reads.ReadStatus(context.Background(), w.keys())
	if err != nil {
		w.violation("read the partition's state: %v", err)
		return nil
	}
	last := int64(-1)
	for _, stream := range view.Streams(w.keys()) {
		w.trace("log", stream, brief(w.redis.do("XRANGE", stream, "-", "+").Elems))
		for _, e := range w.redis.do("XRANGE", stream, "-", "+").Elems {
			id, err := redisstream.ParseID(e.Elems[0].Str)
			if err != nil || int64(id.Seq) <= last {
				if err == nil && e.Elems[1].Elems[1].Str != "stranger" {
					w.violation("a record's offset does not increase")
				}
				continue
			}
			last = int64(id.Seq)
			switch f := e.Elems[1].Elems; f[0].Str {
			case "value":
				log = append(log, seenRecord{last, f[1].Str})
			case "control":
				log = append(log, markerRecord(last))
				if view.Layout < record.BatchLayout {
					w.violation("a marker in a partition whose layout does not allow it")
				}
			case "ref":
				log = append(log, w.referencedRecords(id, f[1].Str)...)
				if view.Layout != record.SharedLayout {
					w.violation("a reference in a partition whose layout does not allow it")
				}
			case "batch":
				log = append(log, decode([]byte(f[1].Str))...)
				if view.Layout < record.BatchLayout {
					w.violation("a batch entry in a partition whose layout does not allow it")
				}
			}
		}
	}
	return log
}
