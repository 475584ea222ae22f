// Package members runs consumer groups whose members only read and commit, and records their history for package
// checker.
package members

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	size      = 2 // members of a group
	poll      = 10 * time.Millisecond
	retryWait = 50 * time.Millisecond
)

// Config describes a group.
type Config struct {
	Brokers    []string
	Topic      string
	Partitions int
	Group      string
	Consumer   bool          // use the consumer protocol (KIP-848) instead of the classic one
	Log        io.Writer     // receives client logs if not nil; must be safe for concurrent use
	Interval   time.Duration // between offset fetches, and between stale commits; 0 means 10 ms
	Options    []kgo.Opt     // of every client
}

// Group runs two members, a client that sends stale commits, and a client that polls the committed offsets.
type Group struct {
	cfg     Config
	clock   atomic.Int64
	members []*member
	admin   *kadm.Client
	cancel  context.CancelFunc
	working sync.WaitGroup

	committing    sync.RWMutex // read-locked during a commit
	cancelCommits context.CancelFunc
	commitCtx     context.Context // context of commits; cancelled by cancelCommits

	mu  sync.Mutex
	run checker.GroupRun
}

// Start joins the two members one after the other, so that an old generation exists, and returns when they have
// settled. No rebalance is expected after that.
func Start(ctx context.Context, cfg Config) (*Group, error) {
	client, err := kgo.NewClient(cfg.clientOptions()...)
	if err != nil {
		return nil, fmt.Errorf("create client: %w", err)
	}
	g := &Group{cfg: cfg, admin: kadm.NewClient(client), run: checker.GroupRun{Group: cfg.Group}}
	work, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.commitCtx, g.cancelCommits = context.WithCancel(work)
	for i := range size {
		m, err := g.join("member " + strconv.Itoa(i+1))
		if err == nil {
			g.members = append(g.members, m)
			err = g.awaitSettled(ctx)
		}
		if err != nil {
			g.Abort()
			return nil, err
		}
	}
	for _, m := range g.members {
		g.run.Settled = append(g.run.Settled, m.membership())
		m.settled.Store(true)
		g.working.Go(func() { m.work(work) })
	}
	g.working.Go(func() { g.pollOffsets(work) })
	g.working.Go(func() { g.sendStaleCommits(work) })
	return g, nil
}

// clientOptions returns the options of a client that waits for its only broker to come back. Without them the client
// leaves its group, through no fault of the broker, in two cases: no broker can be dialled for a few milliseconds, or
// the broker is killed before it responds to a connection's first request, which the client mistakes for missing
// authentication.
func (c Config) clientOptions() []kgo.Opt {
	dialer := dial
	if len(c.Brokers) > 1 {
		dialer = harness.DialRetriably
	}
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.Brokers...), kgo.Dialer(dialer), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(retryWait),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryWait }),
	}, c.Options...)
}

// dial retries until it connects or ctx ends.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	for {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			return conn, nil
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(poll):
		}
	}
}

// awaitSettled waits until the members have all partitions between them, in one generation, and the broker agrees.
func (g *Group) awaitSettled(ctx context.Context) error {
	for {
		if g.settled(ctx) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("group %s does not settle: %w", g.cfg.Group, ctx.Err())
		case <-time.After(poll):
		}
	}
}

func (g *Group) settled(ctx context.Context) bool {
	partitions := 0
	for _, m := range g.members {
		n := len(m.partitions())
		if n == 0 || m.membership().Generation != g.members[0].membership().Generation {
			return false
		}
		partitions += n
	}
	if partitions != g.cfg.Partitions {
		return false
	}
	kind := "classic"
	if g.cfg.Consumer {
		kind = "consumer"
	}
	listed, err := g.admin.ListGroupsByType(ctx, []string{kind}, "Stable")
	_, stable := listed[g.cfg.Group]
	return err == nil && stable
}

// tick advances the logical clock and returns its value.
func (g *Group) tick() int64 { return g.clock.Add(1) }

// Acked returns each member's number of acknowledged commits.
func (g *Group) Acked() []int64 {
	acked := make([]int64, len(g.members))
	for i, m := range g.members {
		acked[i] = m.acked.Load()
	}
	return acked
}

// AwaitCommits waits until each member has had n more commits acknowledged.
func (g *Group) AwaitCommits(ctx context.Context, n int64) error {
	before := g.Acked()
	for i, m := range g.members {
		for m.acked.Load() < before[i]+n {
			select {
			case <-ctx.Done():
				return fmt.Errorf("await %d more commits of %s of group %s, which had %d and has %d: %w",
					n, m.name, g.cfg.Group, before[i], m.acked.Load(), ctx.Err())
			case <-time.After(poll):
			}
		}
	}
	return nil
}

// Watch returns a function that lists the partitions for which no commit sent after this call has been acknowledged.
func (g *Group) Watch() func() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	since, first := g.tick(), len(g.run.Commits)
	return func() (stalled []string) {
		g.mu.Lock()
		defer g.mu.Unlock()
		for p := range int32(g.cfg.Partitions) {
			if !slices.ContainsFunc(g.run.Commits[first:], func(c checker.Commit) bool {
				return c.Partition == p && c.Sent > since && c.Outcome == checker.Acked
			}) {
				stalled = append(stalled, fmt.Sprintf("group %s on %s/%d", g.cfg.Group, g.cfg.Topic, p))
			}
		}
		return stalled
	}
}

// WithoutCommits cancels commits in flight and runs do while no member commits. Offsets fetched meanwhile can therefore
// only come from commits that were acknowledged or cancelled earlier.
func (g *Group) WithoutCommits(do func()) {
	g.cancelCommits()
	g.committing.Lock()
	defer g.committing.Unlock()
	do()
	g.commitCtx, g.cancelCommits = context.WithCancel(context.Background())
}

// AwaitOffsetFetch waits for an offset fetch that starts after this call.
func (g *Group) AwaitOffsetFetch(ctx context.Context) error {
	for now := g.tick(); !g.fetchedAfter(now); {
		select {
		case <-ctx.Done():
			return fmt.Errorf("await an offset fetch of group %s: %w", g.cfg.Group, ctx.Err())
		case <-time.After(poll):
		}
	}
	return nil
}

func (g *Group) fetchedAfter(tick int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := len(g.run.Fetches)
	return n > 0 && g.run.Fetches[n-1].Began > tick
}

// pollOffsets fetches the committed offsets repeatedly.
func (g *Group) pollOffsets(ctx context.Context) {
	for ctx.Err() == nil {
		_ = g.FetchOffsets(ctx) // errors are expected during faults
		select {
		case <-ctx.Done():
		case <-time.After(cmp.Or(g.cfg.Interval, poll)):
		}
	}
}

// FetchOffsets fetches the committed offsets once. It must not run concurrently with the group's own polling, which
// Stop ends.
func (g *Group) FetchOffsets(ctx context.Context) error {
	began := g.tick()
	committed, err := g.admin.FetchOffsets(ctx, g.cfg.Group)
	ended := g.tick()
	if err == nil {
		err = committed.Error()
	}
	if err != nil {
		return fmt.Errorf("fetch offsets of group %s: %w", g.cfg.Group, err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for p := range int32(g.cfg.Partitions) {
		l := checker.FetchedOffset{Partition: p, Offset: -1, Began: began, Ended: ended}
		if o, ok := committed.Lookup(g.cfg.Topic, p); ok {
			l.Offset = o.At
		}
		g.run.Fetches = append(g.run.Fetches, l)
	}
	return nil
}

// Stop stops reading and committing, fetches the offsets once more, and only then lets the members leave.
func (g *Group) Stop(ctx context.Context) error {
	g.cancel()
	g.working.Wait()
	err := g.FetchOffsets(ctx)
	for _, m := range g.members {
		m.settled.Store(false) // losing partitions is expected from here on
		m.client.Close()
	}
	return err
}

// Run returns the group's history. Call it after Stop.
func (g *Group) Run() checker.GroupRun {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.run
}

// Abort stops all clients. It is safe to call after Stop.
func (g *Group) Abort() {
	g.cancel()
	g.working.Wait()
	for _, m := range g.members {
		m.client.Close()
	}
	g.admin.Close()
}
