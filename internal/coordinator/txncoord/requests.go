package txncoord

import (
	"context"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

// Init serves InitProducerId. See txn.State.Init.
func (c *Coordinator) Init(ctx context.Context, id string, current txn.Producer, timeoutMs int32) (txn.Producer, error) {
	if err := txn.CheckID(id); err != nil {
		return txn.NoProducer(), err
	}
	if timeoutMs <= 0 || int64(timeoutMs) > c.set.MaxTimeout.Milliseconds() {
		return txn.NoProducer(), txn.ErrInvalidTimeout
	}
	init := func(s *txn.State, env txn.Env) error { return s.Init(env, current, timeoutMs) }
	s, err := c.updateWithinLimit(ctx, id, change{apply: init})
	if err == nil { // A power failure must not let the fenced producers return.
		err = c.sync(ctx, id)
	}
	return producerOf(s, err)
}

// End serves EndTxn. It returns once the decision is durable; the markers follow. See txn.State.End.
func (c *Coordinator) End(ctx context.Context, id string, p txn.Producer, commit, bump bool) (txn.Producer, error) {
	end := func(s *txn.State, env txn.Env) error { return s.End(env, p, commit, bump) }
	return producerOf(c.update(ctx, id, change{apply: end, commits: commit}))
}

func producerOf(s txn.State, err error) (txn.Producer, error) {
	if err != nil {
		return txn.NoProducer(), err
	}
	return s.Producer, nil
}

// AddRequest adds participants to a producer's transaction, or verifies that they are part of it.
type AddRequest struct {
	ID           txn.Name         `json:"id"`
	Producer     txn.Producer     `json:"producer"`
	Participants txn.Participants `json:"participants"`
	VerifyOnly   bool             `json:"verify,omitzero"`
}

// AddResult is the outcome of an AddRequest.
type AddResult struct {
	Serial   int64            `json:"serial"`            // of the transaction
	Missing  txn.Participants `json:"missing,omitzero"`  // those that failed verification, sorted
	Outdated bool             `json:"outdated,omitzero"` // see txn.State
}

// Add serves AddPartitionsToTxn and AddOffsetsToTxn, which only clients with version 1 of the protocol send.
func (c *Coordinator) Add(ctx context.Context, req AddRequest) (AddResult, error) {
	result, extended, err := c.add(ctx, req)
	if err == nil && !extended && !req.VerifyOnly {
		err = c.syncBeginning(ctx, string(req.ID))
	}
	return result, err
}

// add applies a request on this broker. extended reports that it has added to a transaction that had begun before.
func (c *Coordinator) add(ctx context.Context, req AddRequest) (result AddResult, extended bool, err error) {
	s, err := c.update(ctx, string(req.ID), change{
		apply: func(s *txn.State, env txn.Env) (err error) {
			if req.VerifyOnly {
				result.Missing, err = s.Verify(env, req.Producer, req.Participants)
				return err
			}
			before := s.Participants.Len()
			err = s.Add(env, req.Producer, req.Participants)
			extended = before > 0 && s.Participants.Len() > before
			return err
		},
		// Participants refuse an outdated serial.
		mayBeStale: func() bool { return result.Missing.Len() == 0 },
	})

	result.Serial = s.Serial
	result.Outdated = s.Outdated
	return result, extended, err
}

// Describe returns an id's state, or txn.ErrNotFound.
func (c *Coordinator) Describe(ctx context.Context, id string) (txn.State, error) {
	return c.update(ctx, id, change{apply: func(s *txn.State, _ txn.Env) error {
		if !s.Exists() {
			return txn.ErrNotFound
		}
		return nil
	}})
}

// Listing summarizes a transactional id.
type Listing struct {
	ID         string
	ProducerID int64
	Phase      txn.Phase
	StartMs    int64
}

// List returns the wanted ids among those placed on this broker, in order.
func (c *Coordinator) List(ctx context.Context, wanted func(id string) bool) ([]Listing, error) {
	if c.deps.Cluster.Resuming() {
		return nil, txn.ErrUnavailable
	}
	found := map[string]Listing{}
	err := c.store.each(ctx, func(id string) bool { return c.owns(id) && wanted(id) }, func(id string, s txn.State) {
		if s.Decided() { // its completion may not be stored yet
			if current, err := c.Describe(ctx, id); err == nil {
				s = current
			}
		}
		found[id] = Listing{ID: id, ProducerID: s.Producer.ID, Phase: s.Phase, StartMs: s.StartMs}
	})
	if err != nil {
		return nil, unavailable(err)
	}
	list := make([]Listing, 0, len(found))
	for _, id := range slices.Sorted(maps.Keys(found)) {
		list = append(list, found[id])
	}
	return list, nil
}
