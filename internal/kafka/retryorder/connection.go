package retryorder

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"
)

// Key names a partition as a Produce request does: by its topic's name or id.
type Key struct {
	Topic     string
	TopicID   uuid.UUID
	Partition int32
}

func (k Key) topic() string { return cmp.Or(k.Topic, k.TopicID.String()) }

// Client is the sender of one request.
type Client interface {
	// Sent returns the earliest time at which the request may have been sent.
	Sent() time.Time
	// SendsMore waits until another request arrives on the connection, and reports whether one did by the deadline.
	SendsMore(deadline time.Time) bool
}

// Connection keeps the order of one connection's batches, for each partition by itself.
type Connection struct {
	guard  *Guard
	ctx    context.Context
	log    *slog.Logger
	hangUp func()

	mu      sync.Mutex // also guards the streams and their attempts; no other lock is taken under it
	settled sync.Cond  // signalled when a stream with a failure has no more batches in flight
	streams map[Key]*stream
	retries bool // the client has sent a refused record again
}

// Connection returns the state for a connection that lasts until ctx ends. If there is no room to remember refused
// records, hangUp is called to end the connection, which makes the client send them all again from the oldest.
func (g *Guard) Connection(ctx context.Context, log *slog.Logger, hangUp func()) *Connection {
	c := &Connection{guard: g, ctx: ctx, log: log, hangUp: hangUp, streams: map[Key]*stream{}}
	c.settled.L = &c.mu
	context.AfterFunc(ctx, c.close)
	return c
}

func (c *Connection) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.streams {
		s.forget()
	}
}

// Begin admits a batch, or returns the error of the refused batch that it would overtake. Only the connection's reader
// calls it. It blocks only after a refusal.
//
// An admitted batch must be ended with Finish or Refuse, and raw must stay valid until then.
func (c *Connection) Begin(key Key, raw []byte, client Client) (*Attempt, error) {
	a := &Attempt{raw: newOriginal(raw)}
	c.mu.Lock()
	defer c.mu.Unlock()

	s := c.settledStream(key)
	before := s.state
	var ids []recordID
	if s.state == awaitingRetries {
		c.unlocked(func() { ids = c.guard.identify(a.raw) })
		s = c.settledStream(key)
		c.retries = c.retries || !s.lastRefusalSeen(ids).IsZero()
	}

	// A client that does not retry may be waiting for this very response. One that does retry speaks up soon.
	silent := false
	if deadline, doubtful := s.retryDue(ids, client.Sent()); doubtful {
		c.unlocked(func() { silent = !client.SendsMore(deadline) })
		s = c.settledStream(key)
	}
	if silent {
		s.giveUp()
	}

	err := s.begin(a, ids, client.Sent())
	if s.state == unordered && before != unordered {
		c.unlocked(func() {
			c.log.Info("a producer without idempotence has not retried a refused batch, so later ones may overtake it",
				"topic", key.topic(), "partition", key.Partition)
		})
	}
	return a, err
}

// settledStream returns a partition's stream. After a failure it first waits for the batches in flight, because their
// records must be numbered before later ones.
func (c *Connection) settledStream(key Key) *stream {
	for c.streams[key] != nil && c.streams[key].firstFailed != nil {
		c.settled.Wait()
	}

	s := c.streams[key]
	if s == nil {
		s = &stream{conn: c, key: key}
		c.streams[key] = s
	}
	return s
}

func (c *Connection) unlocked(f func()) {
	c.mu.Unlock()
	defer c.mu.Lock()
	f()
}
