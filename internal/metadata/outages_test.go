package metadata

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// observer is broker 0 with default settings and a clock that the test moves. The test writes the others' heartbeats.
type observer struct {
	*Store
	t     *testing.T
	redis *redistest.Server
	now   time.Time
	beats int64

	logServers string
}

// newObserver returns a broker that has not started.
func newObserver(t *testing.T) *observer {
	redis := redistest.Start(t, "--appendonly", "no")
	redis.Do("HSET", "korvet:meta", "format", "8", "cluster_id", "c")
	return &observer{t: t, redis: redis, now: time.Unix(1000, 0)}
}

// runningObserver returns a broker that has run beside brokers 1 and 2 for a while.
func runningObserver(t *testing.T) *observer {
	o := newObserver(t)
	o.start()
	o.redis.Do("SAVE")
	for range 4 {
		o.tick(1, 2)
	}
	return o
}

func (o *observer) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *observer) start() {
	opt := options(o.t, 0)
	opt.Now = func() time.Time { return o.now }
	opt.LogServers = func() string { return o.logServers }
	address := redisconn.Options{Network: "tcp", Address: o.redis.Addr(), DialTimeout: opt.Timeout}
	client, err := redisconn.NewClient(address, opt.Timeout)
	o.must(err)
	o.t.Cleanup(client.Close)

	o.Store, err = Open(o.t.Context(), client, opt)
	o.must(err)
	o.must(o.Join(o.t.Context()))
}

// register stores another broker's heartbeat. A negative age counts as none.
func (o *observer) register(id int32, age time.Duration) {
	o.beats++ // no two heartbeats may have the same time
	seenMs := time.Now().Add(-age).UnixMilli() + o.beats
	entry := fmt.Sprintf(`{"id":%d,"boot":%q,"seen":%d,"max_format":8}`, id, uuid.Nil, seenMs)
	o.redis.Do("HSET", "korvet:broker:nodes", fmt.Sprint(id), entry)
}

func (o *observer) pass(d time.Duration) { o.now = o.now.Add(d) }

// tick lets two seconds pass, after which the given brokers and the observer send a heartbeat.
func (o *observer) tick(beating ...int32) {
	o.pass(2 * time.Second)
	for _, id := range beating {
		o.register(id, -time.Hour) // so that the speed of the test does not matter
	}
	o.must(o.Heartbeat(o.t.Context()))
}

func (o *observer) requireLive(when string, want ...int32) {
	o.t.Helper()
	var got []int32
	for _, n := range o.Cluster.Listed() {
		got = append(got, n.ID)
	}
	if !slices.Equal(got, want) {
		o.t.Fatalf("%s: brokers %v, want %v", when, got, want)
	}
}

// requireTimeToReturn follows the first heartbeat after an outage, which broker 1 has survived and broker 2 has not.
func (o *observer) requireTimeToReturn() {
	o.t.Helper()
	o.requireLive("when the outage ends", 0, 1, 2)
	o.tick()
	o.requireLive("2 s after the outage", 0, 1, 2)
	o.tick(1)
	o.requireLive("4 s after the outage", 0, 1)
}

func TestHeartbeatsThatRedisDidNotTakeAreNoDeath(t *testing.T) {
	for name, outage := range map[string]func(o *observer){
		"requests wait for it": func(o *observer) { o.pass(10 * time.Second) },
		"requests fail": func(o *observer) {
			o.pass(10 * time.Second)
			ctx, cancel := context.WithCancel(o.t.Context())
			cancel()
			if o.Heartbeat(ctx) == nil {
				o.t.Fatal("the heartbeat succeeded")
			}
		},
		"it fails twice": func(o *observer) {
			o.pass(10 * time.Second)
			o.tick()
			o.pass(10 * time.Second)
		},
		"it serves only reads": func(o *observer) {
			for range 10 {
				o.pass(time.Second)
				o.must(o.Cluster.readNodes(o.t.Context(), o.now))
				o.requireLive("during the outage", 0, 1, 2)
			}
		},
		"it loses their registrations": func(o *observer) {
			o.redis.Restart()
			redistest.Eventually(o.t, "a new connection", func() bool { return o.Cluster.readNodes(o.t.Context(), o.now) == nil })
			o.pass(2 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := runningObserver(t)

			outage(o)
			o.tick()

			o.requireTimeToReturn()
		})
	}
}

func TestABrokerThatStartsAsAnOutageEndsWaitsForTheOthers(t *testing.T) {
	o := newObserver(t)
	o.register(1, time.Minute)
	o.register(2, time.Minute)
	o.register(3, 24*time.Hour)

	o.start()

	o.requireTimeToReturn()
}

func TestHeartbeatsOfItsEarlierProcessDoNotShortenABrokersWait(t *testing.T) {
	o := newObserver(t)
	o.register(0, 2*time.Second)
	o.register(1, 2*time.Second)
	o.register(2, 5*time.Second)

	o.start()

	o.requireTimeToReturn()
}

func TestAStartingBrokerDoesNotWaitForOneThatIsKnownToBeDead(t *testing.T) {
	o := newObserver(t)
	o.register(1, time.Minute)
	o.start()
	for range 3 {
		o.tick()
	}

	starting := open(t, o.redis, options(t, 2))

	if slices.ContainsFunc(starting.Cluster.Nodes(), func(n Node) bool { return n.ID == 1 }) {
		t.Errorf("brokers %+v, want them without 1", starting.Cluster.Nodes())
	}
}

func TestASilentBrokerDiesOnTimeAndNoOutageRevivesIt(t *testing.T) {
	o := runningObserver(t)
	for range 3 {
		o.tick(1)
	}
	o.requireLive("after 6 s", 0, 1, 2)

	o.pass(time.Millisecond)
	o.must(o.Cluster.readNodes(t.Context(), o.now))
	o.requireLive("a moment later", 0, 1)

	o.pass(10 * time.Second)
	o.tick(1)
	o.requireLive("after an outage", 0, 1)

	o.tick(1, 2)
	o.requireLive("after its next heartbeat", 0, 1, 2)
}

func TestARedisThatKeepsStallingKeepsNoDeadBrokerAlive(t *testing.T) {
	o := runningObserver(t)

	for range 4 {
		o.pass(5 * time.Second)
		o.tick(1)
	}

	o.requireLive("after four stalls", 0, 1)
}

func TestAMemberThatStopsWithThePrimaryLeavesAtOnce(t *testing.T) {
	m := newMembership(Options{Stale: 6 * time.Second, LosslessFailover: true})
	both := []registration{{Node: Node{ID: 0}}, {Node: Node{ID: 1}}}
	now := time.Unix(1000, 0)
	m.live(reading{entries: both, requestedAt: now, server: redisconn.Identity{RunID: "old"}})

	live := m.live(reading{entries: both[:1], requestedAt: now, server: redisconn.Identity{RunID: "new"}})
	if len(live) != 1 {
		t.Errorf("the live brokers are %v, want only broker 0", live)
	}
}

func TestAStartRevivesNoBrokerThatAnUpgradeHasLeftBehind(t *testing.T) {
	o := newObserver(t)
	o.redis.Do("HSET", "korvet:meta", "format", "9")
	o.register(1, time.Minute)

	o.start()
	o.requireLive("at the start", 0)
}
