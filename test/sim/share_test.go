package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/test/testseed"
)

// shareRecord is the model of one offset. The zero value has nothing to deliver.
type shareRecord struct {
	open     bool // it still has to be delivered or acknowledged
	failed   bool // it waits for the dead-letter topic
	count    int16
	owner    string
	deadline time.Time
}

// shareWorld applies random events to a delivery.Window and to a model that keeps every record by itself.
type shareWorld struct {
	*testing.T
	*rand.Rand
	rules    delivery.Rules
	now      time.Time
	window   *delivery.Window
	log      []shareRecord // as appended
	batches  []delivery.Run
	logStart int64
	model    []shareRecord

	stored      string
	storedModel []shareRecord
	events      []string
}

const maxShareBatch = 12

func TestShareDeliveryFollowsItsModel(t *testing.T) {
	t.Parallel()
	for seed := range testseed.Range(seeds(t, 150)) {
		w := &shareWorld{T: t, Rand: rand.New(rand.NewPCG(seed, 932)), now: time.Unix(0, 0), window: delivery.New(0)}
		w.rules = delivery.Rules{
			LockDuration: 30 * time.Second, DeliveryLimit: int16(2 + w.IntN(5)), MaxLocks: 5 + w.Int64N(40), Renewable: true,
			DeadLetters: w.IntN(2) == 0,
		}
		w.note("seed %d, %+v", seed, w.rules)
		w.store()
		steps := []func(){
			w.append, w.append, w.fetch, w.fetch, w.fetch, w.fetch, w.acknowledge, w.acknowledge, w.acknowledge, w.acknowledge,
			w.disconnect, w.wait, w.store, w.store, w.archive, w.rarely(w.crash), w.rarely(w.retain), w.rarely(w.rewind),
		}
		for range 1000 {
			steps[w.IntN(len(steps))]()
			w.check()
		}
		w.drain()
	}
}

func (w *shareWorld) rarely(step func()) func() {
	return func() {
		if w.IntN(5) == 0 {
			step()
		}
	}
}

func (w *shareWorld) note(format string, args ...any) {
	w.events = append(w.events, fmt.Sprintf(format, args...))
}

func (w *shareWorld) require(ok bool, format string, args ...any) {
	if !ok {
		w.Fatalf("%s\n...\n%s\nwindow %s: %s", w.events[0], strings.Join(w.events[max(len(w.events)-30, 1):], "\n"),
			w.window.Encode(0), fmt.Sprintf(format, args...))
	}
}

func (w *shareWorld) member() string { return string(rune('A' + w.IntN(3))) }

func (w *shareWorld) end() int64 { return int64(len(w.log)) }

// append adds a batch, or offsets without a record: a marker, aborted records or a gap of compaction.
func (w *shareWorld) append() {
	n, r := 1+w.IntN(maxShareBatch), shareRecord{open: w.IntN(4) > 0}
	if r.open {
		w.batches = append(w.batches, delivery.Run{First: w.end(), Last: w.end() + int64(n) - 1, Whole: w.IntN(2) == 0})
	}
	added := slices.Repeat([]shareRecord{r}, n)
	w.log, w.model = append(w.log, added...), append(w.model, added...)
}

// acquire reads as the broker does: from the next offset up to the end of some batch.
func (w *shareWorld) acquire(d delivery.Demand) []delivery.Acquired {
	w.window.SkipTo(w.logStart)
	from, ok := w.window.Next(0, w.rules)
	if !ok || from >= w.end() {
		return nil
	}
	e := delivery.Extent{From: from, To: min(from+1+w.Int64N(30), w.end())}
	for _, b := range w.batches {
		if b.Last >= from && b.First < e.To {
			e.Runs, e.To = append(e.Runs, b), max(e.To, b.Last+1)
		}
	}
	taken, _ := w.window.Acquire(w.now, w.rules, d, e)
	w.note("%+v acquires %v of %v", d, taken, e)
	return taken
}

func (w *shareWorld) fetch() {
	d := delivery.Demand{Member: w.member(), MaxRecords: 1 + w.Int64N(15), Strict: w.IntN(2) == 0}
	taken := w.acquire(d)
	n := delivery.Records(taken)
	w.require(n <= d.MaxRecords || !d.Strict && n < d.MaxRecords+maxShareBatch, "%d records exceed the demand", n)
	oldest := int64(slices.IndexFunc(w.model, func(r shareRecord) bool { return r.open && r.owner == "" }))
	w.require(n == 0 || taken[0].First == oldest, "offset %d is skipped", oldest)
	if w.IntN(10) == 0 {
		w.note("undone")
		w.window.Undo(d.Member, taken)
		return
	}
	for _, a := range taken {
		w.require(a.Count <= w.rules.DeliveryLimit, "delivery %d", a.Count)
		w.require(a.Count < max(w.rules.DeliveryLimit, 3) || n == 1, "a last delivery is not by itself")
		for offset := a.First; offset <= a.Last; offset++ {
			r := &w.model[offset]
			w.require(r.open && r.owner == "" && r.count+1 == a.Count, "offset %d is %+v", offset, *r)
			r.count, r.owner, r.deadline = a.Count, d.Member, w.now.Add(w.rules.LockDuration)
		}
	}
}

// acknowledge sends some of a member's records, and sometimes an offset that it does not hold.
func (w *shareWorld) acknowledge() {
	member, valid, stray := w.member(), true, int64(-1)
	if w.IntN(10) == 0 {
		stray = w.window.Start() - 2 + w.Int64N(30)
	}
	var acks []delivery.Ack
	kinds := []int8{delivery.Accept, delivery.Accept, delivery.Release, delivery.Release, delivery.Reject, delivery.Renew}
	for offset := max(w.window.Start()-2, 0); offset < w.end(); offset++ {
		held := w.model[offset].owner == member
		if offset != stray && (!held || w.IntN(4) == 0) {
			continue
		}
		valid = valid && (held || offset < w.window.Start())
		if n := len(acks); n == 0 || acks[n-1].Last+1 < offset || w.IntN(4) == 0 {
			acks = append(acks, delivery.Ack{First: offset})
		}
		a := &acks[len(acks)-1]
		a.Last, a.Types = offset, append(a.Types, kinds[w.IntN(len(kinds))])
	}
	w.note("%s acknowledges %v", member, acks)
	w.require(delivery.CheckAcks(acks, true) == nil, "the acknowledgements are malformed")
	err := w.window.Acknowledge(w.now, w.rules, member, acks)
	w.require((err == nil) == valid, "error %v", err)
	for _, a := range acks {
		for i, kind := range a.Types {
			if r := &w.model[a.First+int64(i)]; valid && r.owner == member {
				w.apply(r, kind)
			}
		}
	}
}

func (w *shareWorld) apply(r *shareRecord, kind int8) {
	switch {
	case kind == delivery.Renew:
		r.deadline = w.now.Add(w.rules.LockDuration)
	case kind == delivery.Release && r.count < w.rules.DeliveryLimit:
		r.owner = ""
	default:
		*r = shareRecord{failed: kind != delivery.Accept && w.rules.DeadLetters}
	}
}

func (w *shareWorld) releaseIf(match func(*shareRecord) bool) {
	for i := range w.model {
		if r := &w.model[i]; r.owner != "" && match(r) {
			w.apply(r, delivery.Release)
		}
	}
}

func (w *shareWorld) disconnect() {
	member := w.member()
	w.note("%s disconnects", member)
	w.window.ReleaseAll(w.rules, member)
	w.releaseIf(func(r *shareRecord) bool { return r.owner == member })
}

func (w *shareWorld) wait() {
	w.now = w.now.Add(time.Duration(w.IntN(20)) * time.Second)
	w.note("second %d", w.now.Unix())
	if at := w.window.Deadline(); !at.IsZero() && !at.After(w.now) {
		w.window.Expire(w.now, w.rules)
	}
	w.releaseIf(func(r *shareRecord) bool { return !r.deadline.After(w.now) })
}

func (w *shareWorld) archive() {
	end := w.window.Start() + w.Int64N(50)
	w.note("dead letters below %d", end)
	w.window.Archive(w.window.Failed(), end)
	for i := range min(end, w.end()) {
		w.model[i].failed = false
	}
}

func (w *shareWorld) retain() {
	w.logStart = min(max(w.logStart, w.window.Start()+w.Int64N(20)), w.end())
	w.note("log start %d", w.logStart)
	w.skipDeleted()
}

func (w *shareWorld) skipDeleted() {
	w.window.SkipTo(w.logStart)
	for i := range w.logStart {
		w.model[i] = shareRecord{failed: w.model[i].failed}
	}
}

func (w *shareWorld) store() {
	w.note("stored")
	w.stored, w.storedModel = w.window.Encode(0), slices.Clone(w.model)
}

// crash returns to the stored state, in which locked records are available and their delivery does not count.
func (w *shareWorld) crash() {
	w.note("crash to %s", w.stored)
	stored, err := delivery.Decode(w.stored)
	w.require(err == nil, "%v", err)
	w.window, w.model = stored.Window, slices.Concat(w.storedModel, w.log[len(w.storedModel):])
	for i := range w.model {
		if r := &w.model[i]; r.owner != "" {
			r.owner, r.count = "", r.count-1
		}
	}
	w.skipDeleted()
}

// rewind is a failover that loses the last batches. Other records then get their offsets.
func (w *shareWorld) rewind() {
	keep := len(w.batches) - 1 - w.IntN(3)
	if keep < 0 || w.batches[keep].First < w.logStart {
		return
	}
	w.crash()
	end := w.batches[keep].First
	w.note("the log ends at %d", end)
	w.batches, w.log, w.model = w.batches[:keep], w.log[:end], w.model[:end]
	w.window.Truncate(end)
	w.store()
}

func (w *shareWorld) check() {
	var inFlight, unfinished, delivered, failed int64
	for offset, r := range w.model {
		if r.open || r.failed {
			w.require(int64(offset) >= w.window.Start(), "offset %d is lost", offset)
			unfinished++
		}
		if r.owner != "" {
			inFlight++
		}
		if r.count > 0 || r.failed {
			delivered++
		}
		if r.failed {
			failed++
		}
	}
	for _, f := range w.window.Failed() {
		for offset := f.First; offset <= f.Last; offset++ {
			w.require(w.model[offset].failed, "offset %d is no dead letter", offset)
			failed--
		}
	}
	w.require(failed == 0, "%d dead letters are missing", failed)
	w.require(w.window.InFlight() == inFlight, "%d records in flight", inFlight)
	w.require(w.window.Lag(0, w.end()) >= unfinished, "%d records are unfinished", unfinished)
	limit := w.rules.MaxLocks + maxShareBatch
	w.require(delivered < limit, "%d records exceed the lock limit", delivered)
	w.require(int64(strings.Count(w.window.Encode(0), " ")) <= 2*limit+4, "the state is not bounded")
}

// drain has one member release every record. Each reaches its delivery limit, and none stops the partition.
func (w *shareWorld) drain() {
	for round := int64(0); w.window.Start() < w.end(); round++ {
		w.require(round < 20*w.end()+1000, "the start offset is stuck")
		w.fetch()
		w.disconnect()
		w.archive()
	}
	w.check()
}
