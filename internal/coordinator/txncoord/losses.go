package txncoord

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// This file keeps transactions whole when Redis loses its last writes. See docs/adr/transactions.md.

// Storage is all the Redis servers that hold parts of transactions. Its methods are safe for concurrent use.
type Storage interface {
	// Timeline returns a name that changes whenever a server may have lost acknowledged writes. It describes the servers
	// as this process has last reached them.
	Timeline(ctx context.Context) (string, error)
	// Reach brings Timeline up to date for the participants' servers. It may skip the server with the transactional ids.
	Reach(ctx context.Context, participants txn.Participants) error
}

// timelineFor returns the timeline in which a change of a claimed entry happens. The entry's own server needs no
// request, because the change cannot be stored on another.
func (c *Coordinator) timelineFor(e *entry, ch change) (string, error) {
	ctx, cancel := context.WithTimeout(c.work, c.set.RedisTimeout)
	defer cancel()

	if ch.commits && e.state.Phase == txn.Ongoing {
		if err := c.deps.Storage.Reach(ctx, e.state.Participants); err != nil {
			return "", err
		}
	}
	return c.deps.Storage.Timeline(ctx)
}

// sync makes an id's stored state survive a power failure, where korvet runs Redis.
func (c *Coordinator) sync(ctx context.Context, id string) error {
	if err := redisconn.Sync(ctx, c.deps.Redis); err != nil {
		c.warn("cannot put the state of a transactional id on disk", "transactional_id", id, "error", err)
		return unavailable(err)
	}
	return nil
}

// In version 1 of the protocol, the commit of a transaction that is lost without a trace could pass for a repetition of
// the previous commit. Replicas or WAITAOF keep such a trace. Without them, syncBeginning and storeAnswer step in.

func (c *Coordinator) writesAreConfirmed() bool {
	replicas := redisconn.ReplicasOf(c.deps.Redis)
	return replicas != nil && replicas.Awaited(c.store.idsKey)
}

// syncBeginning puts the beginning of a transaction on disk.
func (c *Coordinator) syncBeginning(ctx context.Context, id string) error {
	if c.writesAreConfirmed() {
		return nil
	}
	return c.sync(ctx, id)
}

// storeAnswer stores at once that the commit of a locked entry is complete, and will not be repeated.
func (c *Coordinator) storeAnswer(e *entry) {
	keptEpoch := e.state.Previous == txn.NoProducer()
	if !keptEpoch || !e.state.Answered || c.writesAreConfirmed() {
		return
	}
	if err := c.save(e, e.state); err != nil {
		_ = c.storeFailed(e, err) // The next scan completes it again.
	}
}

// confirmDecision checks that Redis still has an entry's decision. A server that has lost it may have lost some of the
// records too, and a commit marker would show the rest. If the claim is gone, the entry is dropped.
func (c *Coordinator) confirmDecision(e *entry) error {
	e.lock <- struct{}{}
	defer e.unlock()
	if e.isDropped() {
		return errStale
	}

	err := c.store.checkClaim(c.work, e.id, e.claim)
	if errors.Is(err, errStale) {
		return c.storeFailed(e, err)
	}
	return err
}

func (c *Coordinator) reportInterruption(id string) {
	c.deps.Observer.TransactionInterrupted()
	c.warn("a transaction must abort, because Redis has restarted or failed over and may have lost part of it",
		"transactional_id", id)
}
