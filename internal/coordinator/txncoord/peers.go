package txncoord

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

// callTimeout is how long a call waits for a broker that may be frozen or dead.
const callTimeout = 2 * time.Second

// peerRequest is either an AddRequest for a coordinator, or a marker for the participants in To.
type peerRequest struct {
	Add    *AddRequest      `json:"add,omitzero"`
	Marker *txn.Marker      `json:"marker,omitzero"`
	To     txn.Participants `json:"to,omitzero"`
}

type peerResponse struct {
	Error    txn.Error `json:"error,omitzero"`
	Added    AddResult `json:"added,omitzero"`
	Unmarked unmarked  `json:"unmarked,omitzero"`
}

// Enlist is Add on whichever broker coordinates the id. Participants call it before they accept a transaction's first write.
func (c *Coordinator) Enlist(ctx context.Context, req AddRequest) (AddResult, error) {
	if err := txn.CheckID(string(req.ID)); err != nil {
		return AddResult{}, err
	}
	broker, err := c.Coordinator(string(req.ID))
	switch {
	case err != nil:
		return AddResult{}, err
	case broker == c.self:
		result, _, err := c.add(ctx, req)
		return result, err
	}
	resp, err := c.call(ctx, broker, callTimeout, peerRequest{Add: &req})
	return resp.Added, err
}

func (c *Coordinator) markOnPeer(ctx context.Context, broker int32, timeout time.Duration, m txn.Marker, to txn.Participants) unmarked {
	resp, err := c.call(ctx, broker, timeout, peerRequest{Marker: &m, To: to})
	if err != nil {
		return unmarked{to, err.Error()}
	}
	return resp.Unmarked
}

func (c *Coordinator) call(ctx context.Context, broker int32, timeout time.Duration, req peerRequest) (peerResponse, error) {
	resp, err := c.peers.Call(ctx, broker, timeout, req)
	switch {
	case err != nil:
		if !errors.Is(err, context.Canceled) {
			c.warn("a call to another broker failed; its transactions are delayed", "broker", broker, "error", err)
		}
		return resp, unavailable(err)
	case resp.Error != "":
		return resp, resp.Error
	}
	return resp, nil
}

func (c *Coordinator) servePeer(ctx context.Context, req peerRequest) (resp peerResponse) {
	c.deps.Cluster.Revalidate(ctx)
	switch {
	case req.Marker != nil:
		resp.Unmarked = c.markHere(ctx, *req.Marker, req.To)
	case req.Add != nil:
		var err error
		resp.Added, _, err = c.add(ctx, *req.Add)
		if err != nil && !errors.As(err, &resp.Error) {
			resp.Error = txn.ErrUnavailable
		}
	default: // a request of a later version
		resp.Error = txn.ErrUnavailable
	}
	return resp
}
