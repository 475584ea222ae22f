// Package txncoord runs the state machines of package txn: it stores them in Redis, enforces their timeouts and delivers
// their markers, through other brokers where necessary.
package txncoord

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"
	"golang.org/x/sync/singleflight"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/mailbox"
)

// Settings configure a Coordinator.
type Settings struct {
	Namespace    string
	RedisTimeout time.Duration // of one command
	MaxTimeout   time.Duration // transaction.max.timeout.ms
	IDExpiration time.Duration // transactional.id.expiration.ms
	ScanInterval time.Duration // between checks for expired ids, and for transactions that another broker left open
	MaxIDs       int           // in the whole cluster
	MaxOpen      int           // in the whole cluster
}

// Cluster lists the live brokers. Its methods are safe for concurrent use.
type Cluster interface {
	Self() metadata.Node
	Nodes() []metadata.Node
	// Resuming reports that this process was paused, so that the requests it reads may be outdated.
	Resuming() bool
	// Revalidate bounds the age of Nodes. It may wait briefly.
	Revalidate(ctx context.Context)
}

// Observer receives events for metrics. Its methods must not block.
type Observer interface {
	TransactionCompleted(committed bool, markersTook time.Duration)
	TransactionTimedOut()
	TransactionInterrupted()
	MarkersRetried()
}

// Dependencies are what a Coordinator works with. All are required and safe for concurrent use.
type Dependencies struct {
	Redis   rueidis.Client
	Storage Storage
	Cluster Cluster
	// MarkPartition and MarkGroup write a marker to a participant that is placed on this broker. They return nil once the marker
	// is durable or the participant is deleted, and return when ctx ends.
	MarkPartition func(ctx context.Context, topic uuid.UUID, index int32, m txn.Marker) error
	MarkGroup     func(ctx context.Context, name string, m txn.Marker) error
	NewProducerID func() int64
	Observer      Observer
	Log           *slog.Logger
	Now           func() time.Time
}

// Coordinator serves the transactional ids that are placed on this broker. Its methods are safe for concurrent use and return
// the error kinds of package txn.
type Coordinator struct {
	deps  Dependencies
	set   Settings
	self  int32
	store *store
	peers *mailbox.Mailbox[peerRequest, peerResponse]

	work    context.Context // ends with Run
	stop    context.CancelFunc
	running sync.WaitGroup
	rescan  atomic.Bool  // an entry was dropped after a failure, and may have had an open transaction
	warned  atomic.Int64 // the period of the last warning

	reclaiming  singleflight.Group // runs one round of reclaim at a time
	nextReclaim time.Time          // only that round uses it

	mu           sync.Mutex
	entries      map[string]*entry
	placement    context.Context // ends when brokers come or go
	endPlacement context.CancelFunc
}

// New returns a coordinator. Run must be called once.
func New(s Settings, d Dependencies) *Coordinator {
	c := &Coordinator{deps: d, set: s, self: d.Cluster.Self().ID, store: newStore(d.Redis, s), entries: map[string]*entry{}}
	c.peers = mailbox.New[peerRequest, peerResponse](d.Redis, MailboxPrefix(c.store.set.Namespace), c.self, d.Log)
	c.work, c.stop = context.WithCancel(context.Background())
	c.placement, c.endPlacement = context.WithCancel(c.work)
	return c
}

// Coordinator returns the broker that an id is placed on.
func (c *Coordinator) Coordinator(id string) (int32, error) {
	broker, ok := metadata.GroupCoordinator(c.deps.Cluster.Nodes(), id)
	if !ok {
		return -1, txn.ErrUnavailable
	}
	return broker, nil
}

func (c *Coordinator) owns(id string) bool {
	broker, err := c.Coordinator(id)
	return err == nil && broker == c.self && !c.deps.Cluster.Resuming()
}

func (c *Coordinator) env() txn.Env {
	return txn.Env{NowMs: c.deps.Now().UnixMilli(), NewProducerID: c.deps.NewProducerID}
}

// background runs f in a goroutine that Run waits for, unless Run has ended.
func (c *Coordinator) background(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.work.Err() == nil {
		c.running.Go(f)
	}
}

// warn logs at most one warning in each period of ten seconds, since an outage affects all ids at once.
func (c *Coordinator) warn(message string, args ...any) {
	if period := c.deps.Now().Unix() / 10; c.work.Err() == nil && c.warned.Swap(period) != period {
		c.deps.Log.Warn(message, args...)
	}
}
