package pressure

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// Measurements pause for measurePause, or for measurePauseFactor times as long as the last one took.
	measurePause       = 250 * time.Millisecond
	measurePauseFactor = 10
	// idleMeasureInterval is how often a full Redis is measured while this broker writes nothing to it.
	idleMeasureInterval = 2 * time.Second
	// heldFor is how long after a refusal a topic's writes are refused without waiting, if they do not fit.
	heldFor = 5 * time.Second
)

// topics tracks the sizes of a shard's topics while it is short of memory. It is safe for concurrent use.
type topics struct {
	wanted chan struct{} // a write was throttled since the last snapshot

	mu       sync.Mutex
	measured bool
	byName   map[string]*topic
	blockers map[Transaction]blocker
}

// topic is guarded by topics.mu, except for its queue.
type topic struct {
	Topic
	base      int64 // the least Bytes since Redis became full
	added     int64 // admitted by this broker since the snapshot
	refusedAt time.Time
	writers   int

	turn chan struct{} // held by the write at the head of the queue
	paid time.Time     // until when earlier writes have used up the rate; guarded by turn
}

func newTopics() *topics { return &topics{wanted: make(chan struct{}, 1), byName: map[string]*topic{}} }

// run measures the shard while it is short of memory, until ctx ends.
func (ts *topics) run(ctx context.Context, m *Monitor, measure func(context.Context) (*Snapshot, error)) {
	for idle := time.Tick(idleMeasureInterval); ; {
		wanted := false
		select {
		case <-ctx.Done():
			return
		case <-ts.wanted:
			wanted = true
		case <-idle:
		}
		began := time.Now()
		switch u := m.Usage(); {
		case !u.Throttled():
			ts.forget()
			continue
		case wanted || u.Full():
			included := ts.additions()
			if snapshot, err := measure(ctx); err == nil { // otherwise the last snapshot stands
				ts.update(snapshot.ByName(), included, u)
			}
		}
		wait.Sleep(ctx, max(measurePause, measurePauseFactor*time.Since(began)))
	}
}

func (ts *topics) forget() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.measured = false
	ts.blockers = nil
	maps.DeleteFunc(ts.byName, func(_ string, t *topic) bool { return t.writers == 0 })
}

func (ts *topics) additions() map[string]int64 {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	added := map[string]int64{}
	for name, t := range ts.byName {
		if t.added > 0 {
			added[name] = t.added
		}
	}
	return added
}

// update takes a snapshot's topics, which include the additions from before the measurement began.
func (ts *topics) update(found map[string]Topic, included map[string]int64, u Usage) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for name := range found {
		ts.named(name)
	}
	for name, t := range ts.byName {
		t.Topic = found[name]
		t.added -= included[name]
		if u.Full() && ts.measured {
			t.base = min(t.base, t.Bytes)
		} else {
			t.base = t.Bytes
		}
		if t.Bytes+t.added == 0 && t.writers == 0 && time.Since(t.refusedAt) >= heldFor {
			delete(ts.byName, name)
		}
	}
	ts.blockers = findBlockers(found, u, ts.blockers)
	ts.measured = true
}

// named requires mu.
func (ts *topics) named(name string) *topic {
	if ts.byName[name] == nil {
		ts.byName[name] = &topic{turn: make(chan struct{}, 1)}
	}
	return ts.byName[name]
}

// enter begins a throttled write; leave must follow. held reports that a write of the topic was refused just now.
func (ts *topics) enter(name string) (t *topic, pinned, held bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t = ts.named(name)
	t.writers++
	return t, t.pinned(), time.Since(t.refusedAt) < heldFor
}

func (ts *topics) leave(t *topic, cost int64, admitted bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.writers--
	if admitted {
		t.added += cost
	} else {
		t.refusedAt = time.Now()
	}
}

// limit returns the usage up to which a topic is written, and asks for a snapshot. Until the first one, any topic may be
// large. Other brokers are assumed to have added as much as this one. The write of cost bytes counts as growth too, or a
// new topic's first batch on each broker could take the last room.
func (ts *topics) limit(t *topic, cost int64, u Usage, brokers int) int64 {
	wait.Notify(ts.wanted)
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if !ts.measured {
		return u.LargeLimit()
	}
	size := t.Bytes + int64(brokers)*t.added
	growth := size - t.base + int64(brokers)*cost
	return u.limitFor(size, growth)
}
