package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/delivery"
)

// Request is a ShareAcknowledge, or the part of a ShareFetch that concerns its session and acknowledgements.
type Request struct {
	Group, Member string
	Epoch         int32
	Partitions    []PartitionRequest
	Renew         bool // the acknowledgements may renew locks
	// Fetch is set for a ShareFetch, which adds Partitions to the session and removes Forgotten.
	Fetch     bool
	Forgotten []Key
	// Locate finds a partition, and checks that the caller may read it now.
	Locate func(Key) (share.Source, error)
}

// PartitionRequest is a partition that a request names.
type PartitionRequest struct {
	Key
	Acks []delivery.Ack
}

// Result is a partition of a response.
type Result struct {
	Key
	Source   share.Source // zero if the partition was not found
	AckErr   error
	Err      error // of the fetch
	Acquired []delivery.Acquired
	// From and To delimit the record batches in the buffer that Fetch returned.
	From, To int
}

// part is the state of one partition during a call.
type part struct {
	Result
	named            bool // the request names it
	acked, delivered pendingChange
}

// pendingChange is a version of a window that must be stored before the response. The zero value is stored.
type pendingChange struct {
	p       *sharePartition
	version uint64
	write   *commit
}

// start makes sure that a write covers the change.
func (c *pendingChange) start() {
	if c.version > 0 {
		c.write = c.p.commit(c.version)
	}
}

// Call is one request in progress. Its methods are called one after the other, Finish last.
type Call struct {
	m       *Manager
	req     Request
	config  share.Config
	session *session
	parts   []*part
	byKey   map[Key]*part

	added, fetched []Key // of the session
}

// Begin advances the request's session and applies its acknowledgements. It does not wait for storage. connection ends
// when the client's does. An error is that of the whole request.
func (m *Manager) Begin(connection context.Context, req Request) (*Call, error) {
	c := &Call{m: m, req: req, config: m.Config(req.Group), byKey: map[Key]*part{}}
	if err := c.enterSession(connection); err != nil {
		return nil, err
	}
	var named []Key
	for _, p := range req.Partitions {
		part := c.part(p.Key)
		if !part.named {
			part.named = true
			named = append(named, p.Key)
		}
	}
	if req.Fetch && req.Epoch != CloseEpoch {
		var err error
		c.added, c.fetched, err = m.sessions.update(c.session, named, req.Forgotten)
		if err != nil {
			m.release(c.session.member, m.sessions.close(c.session))
			return nil, err
		}
	}
	for _, p := range req.Partitions {
		if part := c.part(p.Key); part.AckErr == nil && (len(p.Acks) > 0 || !req.Fetch) {
			part.AckErr = c.acknowledge(part, p.Acks)
		}
	}
	if req.Epoch == CloseEpoch {
		m.release(c.session.member, m.sessions.close(c.session))
	}
	return c, nil
}

// LockDuration returns how long the group's locks last.
func (c *Call) LockDuration() time.Duration { return c.config.LockDuration }

func (c *Call) enterSession(connection context.Context) (err error) {
	m := c.m
	member := memberKey{c.req.Group, c.req.Member}
	if c.req.Epoch != OpenEpoch {
		c.session, err = m.sessions.advance(member, c.req.Epoch)
		return err
	}
	if !c.req.Fetch {
		return fmt.Errorf("%w: only a fetch can open a session", ErrSessionEpoch)
	}
	for _, p := range c.req.Partitions {
		if len(p.Acks) > 0 {
			return fmt.Errorf("%w: a fetch that opens a session cannot acknowledge", delivery.ErrInvalidAck)
		}
	}
	c.session, err = m.sessions.open(connection, member, func(s *session) {
		held := m.sessions.close(s)
		if !m.sessions.draining.Load() {
			m.release(member, held)
		}
	})
	return err
}

func (c *Call) part(key Key) *part {
	p := c.byKey[key]
	if p == nil {
		p = &part{Result: Result{Key: key}}
		c.byKey[key], c.parts = p, append(c.parts, p)
	}
	return p
}

func (c *Call) acknowledge(part *part, acks []delivery.Ack) (err error) {
	part.Source, err = c.req.Locate(part.Key)
	if err != nil || len(acks) == 0 {
		return err
	}
	if err := delivery.CheckAcks(acks, c.req.Renew); err != nil {
		return err
	}
	p := c.m.lookup(groupKey{c.req.Group, part.Key})
	if p == nil {
		return cmp.Or(c.m.Logs.Placement(part.Source.Ref), errNotLoaded)
	}
	version, err := p.change(func(w *delivery.Window) (bool, error) {
		return true, w.Acknowledge(time.Now(), c.config.Rules, c.req.Member, acks)
	})
	if err == nil {
		part.acked = pendingChange{p: p, version: version}
	}
	return err
}

// startCommits starts storing the call's changes.
func (c *Call) startCommits() {
	for _, p := range c.parts {
		p.acked.start()
		p.delivered.start()
	}
}

// Finish waits until the call's changes are stored. It returns the partitions that the request named, and those with
// records or an error.
func (c *Call) Finish(ctx context.Context) []Result {
	c.startCommits()
	results := make([]Result, 0, len(c.req.Partitions))
	for _, p := range c.parts {
		p.AckErr = cmp.Or(p.AckErr, p.acked.write.wait(ctx))
		if len(p.Acquired) > 0 {
			c.finishDelivery(ctx, p)
		}
		if p.named || p.Err != nil || len(p.Acquired) > 0 {
			results = append(results, p.Result)
		}
	}
	return results
}

// finishDelivery counts a partition's acquired records, or takes them back if they cannot be sent.
func (c *Call) finishDelivery(ctx context.Context, p *part) {
	p.Err = cmp.Or(p.Err, p.delivered.write.wait(ctx))
	if p.Err == nil && !c.session.hasEnded() {
		for _, a := range p.Acquired {
			event := "delivered"
			if a.Count > 1 {
				event = "redelivered"
			}
			c.m.count(event, a.Last-a.First+1)
		}
		return
	}
	_, _ = p.delivered.p.change(func(w *delivery.Window) (bool, error) { // a closed partition has no locks
		w.Undo(c.req.Member, p.Acquired)
		return true, nil
	})
	p.delivered.p.flush()
	p.Acquired, p.To = nil, p.From
}
