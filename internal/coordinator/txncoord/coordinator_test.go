package txncoord

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

const (
	testID    = "transfers {\xff}"
	testGroup = "billing/\xfe"
	minute    = 60_000
)

// world is three coordinators on one Redis, whose participants record their markers.
type world struct {
	t        *testing.T
	redis    *redistest.Server
	brokers  [3]*Coordinator
	stop     [3]func()
	nodes    atomic.Pointer[[]metadata.Node]
	aheadMs  atomic.Int64
	failing  atomic.Bool // participants refuse markers
	lossless atomic.Bool // a restart of Redis keeps the timeline
	markers  sync.Map    // partition index or group name → its latest txn.Marker
}

type testBroker struct {
	*world
	id     int32
	client rueidis.Client
}

func (b testBroker) Self() metadata.Node                    { return metadata.Node{ID: b.id} }
func (b testBroker) Nodes() []metadata.Node                 { return *b.nodes.Load() }
func (testBroker) Resuming() bool                           { return false }
func (testBroker) Revalidate(context.Context)               {}
func (testBroker) TransactionCompleted(bool, time.Duration) {}
func (testBroker) TransactionTimedOut()                     {}
func (testBroker) MarkersRetried()                          {}
func (testBroker) TransactionInterrupted()                  {}

func (testBroker) Reach(context.Context, txn.Participants) error { return nil }

func (b testBroker) Timeline(ctx context.Context) (string, error) {
	if b.lossless.Load() {
		return "only", nil
	}
	return redisconn.Timeline(ctx, b.client)
}

func connect(t *testing.T, s *redistest.Server) rueidis.Client {
	reply := s.Do("INFO", "cluster")
	info, _ := reply.ToString()
	client, err := redisconn.NewClient(redisconn.Options{
		Network: "tcp", Address: s.Addr(), Seeds: []string{s.Addr()}, DialTimeout: time.Minute,
		Cluster: redisconn.InfoNumber(info, "cluster_enabled") == 1,
	}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func (b testBroker) mark(participant any, owner int32, m txn.Marker) error {
	if owner != b.id || b.failing.Load() {
		return errors.New("not available")
	}
	b.markers.Store(participant, m)
	return nil
}

func newWorld(t *testing.T, start func(testing.TB, ...string) *redistest.Server) *world {
	return newWorldWith(t, start, func(*Settings) {})
}

func newWorldWith(t *testing.T, start func(testing.TB, ...string) *redistest.Server, change func(*Settings)) *world {
	t.Parallel()
	w := &world{t: t, redis: start(t)}
	w.placeWithout(-1)
	set := Settings{Namespace: "korvet", RedisTimeout: 10 * time.Second, MaxTimeout: time.Hour, IDExpiration: 24 * time.Hour, ScanInterval: 10 * time.Second, MaxIDs: 3, MaxOpen: 2}
	change(&set)
	for i := range w.brokers {
		b := testBroker{w, int32(i), connect(t, w.redis)}
		w.brokers[i] = New(set, Dependencies{
			Redis: b.client, Storage: b, Cluster: b, Observer: b, NewProducerID: rand.Int64, Log: slog.New(slog.DiscardHandler),
			Now: func() time.Time { return time.Now().Add(time.Duration(w.aheadMs.Load()) * time.Millisecond) },
			MarkPartition: func(_ context.Context, topic uuid.UUID, index int32, m txn.Marker) error {
				owner, _ := metadata.Leader(b.Nodes(), topic, index)
				return b.mark(index, owner, m)
			},
			MarkGroup: func(_ context.Context, name string, m txn.Marker) error {
				owner, _ := metadata.GroupCoordinator(b.Nodes(), name)
				return b.mark(name, owner, m)
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { w.brokers[i].Run(ctx) })
		w.stop[i] = func() { cancel(); running.Wait() }
		t.Cleanup(w.stop[i])
	}
	return w
}

func (w *world) placeWithout(broker int32) {
	w.nodes.Store(new(slices.DeleteFunc([]metadata.Node{{ID: 0}, {ID: 1}, {ID: 2}}, func(n metadata.Node) bool { return n.ID == broker })))
}

func (w *world) kill(c *Coordinator) {
	w.stop[c.self]()
	w.placeWithout(c.self)
}

func (w *world) of(id string) *Coordinator {
	broker, _ := w.brokers[0].Coordinator(id)
	return w.brokers[broker]
}

func (w *world) other(id string) *Coordinator { return w.brokers[(w.of(id).self+1)%3] }

// expect repeats a request, as a client would, while it has an unexpected retriable error.
func (w *world) expect(want error, request func(context.Context) error) {
	w.t.Helper()
	var err error
	redistest.Eventually(w.t, "a definite response", func() bool {
		err = request(w.t.Context())
		return errors.Is(err, want) || !errors.Is(err, txn.ErrConcurrent) && !errors.Is(err, txn.ErrUnavailable)
	})
	if !errors.Is(err, want) {
		w.t.Fatalf("got %v, want %v", err, want)
	}
}

func (w *world) init(id string, timeoutMs int32, want error) (p txn.Producer) {
	w.t.Helper()
	w.expect(want, func(ctx context.Context) (err error) {
		p, err = w.of(id).Init(ctx, id, txn.NoProducer(), timeoutMs)
		return err
	})
	return p
}

func participants(partitions int32) txn.Participants {
	all := txn.Group(testGroup)
	for i := range partitions {
		all.AddPartition(uuid.Nil, i)
	}
	return all
}

// add adds twelve partitions and a group, through a broker that is not the coordinator.
func (w *world) add(id string, p txn.Producer, want error) (serial int64) {
	w.t.Helper()
	w.expect(want, func(ctx context.Context) error {
		result, err := w.other(id).Enlist(ctx, AddRequest{ID: txn.Name(id), Producer: p, Participants: participants(12)})
		serial = result.Serial
		return err
	})
	return serial
}

func (w *world) commit(id string, p txn.Producer, want error) (next txn.Producer) {
	w.t.Helper()
	w.expect(want, func(ctx context.Context) (err error) {
		next, err = w.of(id).End(ctx, id, p, true, true)
		return err
	})
	return next
}

// awaitMarkers waits until all participants have the marker and the completion is stored. It sends no request.
func (w *world) awaitMarkers(p txn.Producer, serial int64, commit bool) {
	w.t.Helper()
	want := txn.Marker{Producer: txn.Producer{ID: p.ID, Epoch: p.Epoch + 1}, Serial: serial, Commit: commit}
	redistest.Eventually(w.t, fmt.Sprintf("marker %+v", want), func() bool {
		n := 0
		for _, m := range w.markers.Range {
			if m == want {
				n++
			}
		}
		_, group := w.markers.Load(testGroup)
		return n == 13 && group && w.count("ZCARD", "korvet:broker:{txn}:open") == 0
	})
}

func (w *world) count(command ...string) int64 {
	reply := w.redis.Do(command...)
	n, _ := reply.AsInt64()
	return n
}

func TestMarkersReachAllBrokersOnRedisCluster(t *testing.T) {
	w := newWorld(t, redistest.StartCluster)
	p := w.init(testID, minute, nil)
	serial := w.add(testID, p, nil)
	next := w.commit(testID, p, nil)
	w.awaitMarkers(p, serial, true)
	if again := w.commit(testID, p, nil); again != next {
		t.Errorf("a repeated commit returned %v after %v", again, next)
	}
	w.add(testID, p, txn.ErrFenced)
}

func TestSuccessorCompletesACommitOnAFullRedis(t *testing.T) {
	w := newWorld(t, redistest.Start)
	p := w.init(testID, minute, nil)
	w.redis.Do("CONFIG", "SET", "maxmemory", "1")
	w.init("new", minute, metadata.ErrFull)
	serial := w.add(testID, p, nil)
	w.expect(metadata.ErrFull, func(ctx context.Context) error {
		_, err := w.of(testID).Add(ctx, AddRequest{ID: testID, Producer: p, Participants: participants(5000)})
		return err
	})
	w.failing.Store(true)
	w.add(testID, w.commit(testID, p, nil), txn.ErrConcurrent)
	w.kill(w.of(testID))
	w.failing.Store(false)
	w.awaitMarkers(p, serial, true)
	w.commit(testID, p, nil)
}

func TestSuccessorAbortsAnAbandonedTransaction(t *testing.T) {
	w := newWorld(t, redistest.Start)
	p := w.init(testID, minute, nil)
	serial := w.add(testID, p, nil)
	w.aheadMs.Store(minute - 500)
	w.kill(w.of(testID))
	w.awaitMarkers(p, serial, false)
	w.add(testID, p, txn.ErrFenced)
}

func TestMarkersGoToTheSuccessorOfASilentBroker(t *testing.T) {
	w := newWorld(t, redistest.Start)
	p := w.init(testID, minute, nil)
	serial := w.add(testID, p, nil)
	silent := w.other(testID).self
	w.stop[silent]()
	w.commit(testID, p, nil)
	redistest.Eventually(t, "an unread mailbox", func() bool {
		return w.count("LLEN", fmt.Sprint("korvet:broker:{txn}:mailbox:", silent)) > 0
	})
	w.placeWithout(silent)
	w.awaitMarkers(p, serial, true)
}

func TestCoordinatorThatRegainsAnIDReloadsIt(t *testing.T) {
	w := newWorld(t, redistest.Start)
	zombie := w.init(testID, minute, nil)
	serial := w.add(testID, zombie, nil)
	w.placeWithout(w.of(testID).self)
	p := w.init(testID, minute, nil)
	w.awaitMarkers(zombie, serial, false)
	w.placeWithout(-1)
	w.add(testID, p, nil)
	w.commit(testID, zombie, txn.ErrFenced)
}

// The client may have repeated the request elsewhere and gone on, while this broker was cut off from Redis.
func TestRequestThatIsAbandonedDuringTheClaimChangesNothing(t *testing.T) {
	w := newWorld(t, redistest.Start)
	abandoned, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := w.of(testID).Init(abandoned, testID, txn.NoProducer(), minute); !errors.Is(err, txn.ErrUnavailable) {
		t.Errorf("got %v, want %v", err, txn.ErrUnavailable)
	}
	if p := w.init(testID, minute, nil); p.Epoch != 0 {
		t.Errorf("the first producer has epoch %d", p.Epoch)
	}
}

func TestCommitWithAnUnknownOutcomeIsRetriable(t *testing.T) {
	w := newWorld(t, redistest.Start)
	w.lossless.Store(true)
	p := w.init(testID, minute, nil)
	serial := w.add(testID, p, nil)
	w.redis.Do("SAVE")
	w.redis.Kill()
	w.commit(testID, p, txn.ErrUnavailable)
	w.redis.Restart()
	w.commit(testID, p, nil)
	w.awaitMarkers(p, serial, true)
}

func TestLimitsAndExpiry(t *testing.T) {
	w := newWorld(t, redistest.Start)
	a, b, c := w.init("a", minute, nil), w.init("b", minute, nil), w.init("c", minute, nil)
	w.init("d", minute, txn.ErrTooManyIDs)
	w.init(string(make([]byte, 2049)), minute, txn.ErrInvalidID)
	w.add("a", a, nil)
	w.add("b", b, nil)
	w.add("c", c, txn.ErrTooManyOpen)
	w.expect(txn.ErrTooLarge, func(ctx context.Context) error {
		_, err := w.of("a").Add(ctx, AddRequest{ID: "a", Producer: a, Participants: participants(10_001)})
		return err
	})
	w.aheadMs.Store(25 * 60 * minute)
	var ids []string
	for _, broker := range w.brokers {
		broker.scan()
		list, err := broker.List(t.Context(), func(string) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range list {
			ids = append(ids, l.ID)
		}
	}
	if slices.Sort(ids); !slices.Equal(ids, []string{"a", "b"}) {
		t.Errorf("ids after expiry: %q", ids)
	}
	w.add("c", c, txn.ErrUnknownProducer)
	w.init("d", minute, nil)
}
