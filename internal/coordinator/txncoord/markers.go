package txncoord

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	minRetryPause = 10 * time.Millisecond
	maxRetryPause = 500 * time.Millisecond
	// maxMarkerTimeout bounds one attempt. The timeout grows from callTimeout, since a marker may queue behind slow appends.
	maxMarkerTimeout = 16 * time.Second
	// slowMarkers is how long a delivery fails before it is logged. A broker failover takes less.
	slowMarkers = 20 * time.Second
	// parallelMarkers is how many markers of one transaction a broker writes at a time.
	parallelMarkers = 256
)

// complete delivers a decided transaction's marker and records the completion.
func (c *Coordinator) complete(e *entry, m txn.Marker, to txn.Participants) {
	began := c.deps.Now()
	delivered := c.deliver(e, m, to)
	e.lock <- struct{}{}
	defer e.unlock()
	close(e.marking)
	e.marking = nil
	if delivered && !e.isDropped() {
		c.deps.Observer.TransactionCompleted(m.Commit, c.deps.Now().Sub(began))
		e.state.Complete(c.env())
		e.unsaved = true
		c.storeAnswer(e)
		c.schedule(e)
	}
}

// deliver retries until every participant has the marker. It gives up only if the entry is dropped or the broker stops, and the
// next claim then starts over.
func (c *Coordinator) deliver(e *entry, m txn.Marker, to txn.Participants) bool {
	warnAt := c.deps.Now().Add(slowMarkers)
	timeout := callTimeout
	mark := c.markEverywhere
	markAgain := func(timeout time.Duration, m txn.Marker, to txn.Participants) unmarked {
		if err := c.confirmDecision(e); err != nil {
			return unmarked{to, err.Error()}
		}
		return c.markEverywhere(timeout, m, to)
	}

	backoff := wait.Backoff{First: minRetryPause, Max: maxRetryPause}
	for {
		began := c.deps.Now()
		failed := mark(timeout, m, to)
		mark = markAgain
		to = failed.Participants
		if to.Len() == 0 {
			return true
		}
		c.deps.Observer.MarkersRetried()
		now := c.deps.Now()
		if now.Sub(began) > timeout/2 {
			timeout = min(2*timeout, maxMarkerTimeout)
		}
		if now.After(warnAt) {
			warnAt = now.Add(time.Minute)
			c.warn("cannot complete a transaction yet; read_committed consumers wait for it",
				"transactional_id", e.id, "missing_markers", to.Len(), "error", failed.Reason)
		}
		select {
		case <-time.After(backoff.Next()):
		case <-e.dropped:
			return false
		case <-c.work.Done():
			return false
		}
	}
}

// unmarked are the participants that an attempt did not reach, with one of the reasons.
type unmarked struct {
	Participants txn.Participants `json:"participants,omitzero"`
	Reason       string           `json:"reason,omitzero"`
}

// markEverywhere makes one attempt on all brokers in parallel. It ends early when the placement changes.
func (c *Coordinator) markEverywhere(timeout time.Duration, m txn.Marker, to txn.Participants) (failed unmarked) {
	c.mu.Lock()
	ctx, cancel := context.WithTimeout(c.placement, timeout)
	c.mu.Unlock()
	defer cancel()
	c.deps.Cluster.Revalidate(ctx)
	shares := byBroker(c.deps.Cluster.Nodes(), to)
	results := make(chan unmarked, len(shares))
	for broker, share := range shares {
		go func() {
			if broker == c.self {
				results <- c.markHere(ctx, m, share)
			} else {
				results <- c.markOnPeer(ctx, broker, timeout, m, share)
			}
		}()
	}
	for range shares {
		if r := <-results; r.Participants.Len() > 0 {
			failed = unmarked{failed.Participants.Union(r.Participants), cmp.Or(failed.Reason, r.Reason)}
		}
	}
	return failed
}

// byBroker splits participants by placement. If no broker is known they all go to broker 0, which checks placement itself.
func byBroker(nodes []metadata.Node, all txn.Participants) map[int32]txn.Participants {
	shares := map[int32]txn.Participants{}
	for topic, indexes := range all.Partitions {
		for _, index := range indexes {
			broker, _ := metadata.Leader(nodes, topic, index)
			share := shares[broker]
			share.AddPartition(topic, index)
			shares[broker] = share
		}
	}
	for _, name := range all.Groups {
		broker, _ := metadata.GroupCoordinator(nodes, string(name))
		share := shares[broker]
		share.Groups = append(share.Groups, name)
		shares[broker] = share
	}
	return shares
}

// markHere writes a marker to participants on this broker.
func (c *Coordinator) markHere(ctx context.Context, m txn.Marker, to txn.Participants) (failed unmarked) {
	var mu sync.Mutex
	var running sync.WaitGroup
	slots := make(chan struct{}, parallelMarkers)
	start := func(write func() error, keep func(*txn.Participants)) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			if err := write(); err != nil {
				mu.Lock()
				defer mu.Unlock()
				keep(&failed.Participants)
				failed.Reason = err.Error()
			}
		})
	}
	for _, name := range to.Groups {
		start(func() error { return c.deps.MarkGroup(ctx, string(name), m) },
			func(p *txn.Participants) { p.Groups = append(p.Groups, name) })
	}
	for topic, indexes := range to.Partitions {
		for _, index := range indexes {
			start(func() error { return c.deps.MarkPartition(ctx, topic, index, m) },
				func(p *txn.Participants) { p.AddPartition(topic, index) })
		}
	}
	running.Wait()
	return failed
}
