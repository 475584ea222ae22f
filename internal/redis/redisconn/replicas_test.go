package redisconn

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// counting is the default durability.
var counting = Durability{Namespace: "korvet", Replicas: CountReplicas, MinReplicas: -1}

func countingClient(t *testing.T, o Options, d Durability) rueidis.Client {
	t.Helper()
	o.Durability, o.DialTimeout = d, 10*time.Second
	c, err := NewClient(o, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func increment(t *testing.T, c rueidis.Client) error {
	return Durably(t.Context(), c, "n", func() error { return c.Do(t.Context(), c.B().Incr().Key("n").Build()).Error() })
}

// stateOf returns a client's view of its only primary.
func stateOf(c rueidis.Client) *replicaState {
	r := ReplicasOf(c)
	return r.waiter(r.topology.Owner("")).state.Load()
}

// startReplicated starts a primary whose replicas all confirm writes.
func startReplicated(t *testing.T, n int, args ...string) (primary *redistest.Server, replicas []*redistest.Server) {
	primary = redistest.Start(t, args...)
	for range n {
		replicas = append(replicas, primary.Replica())
	}
	primary.Do("SET", "probe", "1")
	for _, r := range replicas {
		redistest.Eventually(t, "the replica to follow", func() bool { return r.Text("GET", "probe") == "1" })
	}
	return primary, replicas
}

func TestWritesWaitForEveryReplicaThatIsInSync(t *testing.T) {
	t.Parallel()
	primary, replicas := startReplicated(t, 2)
	c := countingClient(t, options(t, primary.URI()), counting)
	for range 50 {
		if err := increment(t, c); err != nil {
			t.Fatal(err)
		}
		if a, b, want := replicas[0].Text("GET", "n"), replicas[1].Text("GET", "n"), primary.Text("GET", "n"); a != want ||
			b != want {
			t.Fatalf("write %s was confirmed, and the replicas have %s and %s", want, a, b)
		}
	}

	replicas[1].Pause()
	redistest.Eventually(t, "a write without the frozen replica", func() bool { return increment(t, c) == nil })
	r, s := ReplicasOf(c), stateOf(c)
	if s.inSync != 1 || r.Admit(s.identity, 2) != nil || r.Admit(s.identity, 3) == nil {
		t.Errorf("with one replica frozen, min.insync.replicas must admit 2 and refuse 3: %+v", s)
	}
	counter := primary.Text("GET", ReplicationCounterKey("korvet"))
	err := r.await(t.Context(), r.topology.Owner(""), request{identity: s.identity, minInSync: 3})
	if !errors.Is(err, ErrReplicasBehind) || primary.Text("GET", ReplicationCounterKey("korvet")) != counter {
		t.Errorf("a write that needs the frozen replica must fail without a WAIT, which would delay others: %v", err)
	}

	replicas[1].Resume()
	redistest.Eventually(t, "the replica to be in sync again", func() bool { return stateOf(c).inSync == 2 })
}

func TestProcessThatStartsOnACutOffPrimaryKnowsItsReplicas(t *testing.T) {
	t.Parallel()
	primary, replicas := startReplicated(t, 2)
	if err := increment(t, countingClient(t, options(t, primary.URI()), counting)); err != nil {
		t.Fatal(err)
	}
	for _, r := range replicas {
		r.Kill()
	}
	redistest.Eventually(t, "the replicas to leave", func() bool { return primary.Info("connected_slaves") == "0" })
	c := countingClient(t, options(t, primary.URI()), counting)
	if err := increment(t, c); !errors.Is(err, ErrNotDurable) || primary.Text("GET", "n") != "1" {
		t.Errorf("without replicas: %v, and the counter is %s", err, primary.Text("GET", "n"))
	}
	if ReplicasOf(c).ConfirmMajority(t.Context(), "n") == nil {
		t.Error("a lone primary of three servers has a majority")
	}
	if err := increment(t, countingClient(t, options(t, primary.URI()), Durability{})); err != nil {
		t.Errorf("with korvet.redis.replicas=0: %v", err)
	}
	for _, node := range c.Nodes() {
		if n, err := RecountReplicas(t.Context(), node); err != nil || n != 0 {
			t.Errorf("recounted %d replicas, %v", n, err)
		}
	}
	if err := increment(t, c); err != nil {
		t.Errorf("after the operator's recount: %v", err)
	}
}

func TestServerThatRefusesWaitIsUsedWithoutIt(t *testing.T) {
	t.Parallel()
	primary, _ := startReplicated(t, 1, "--rename-command", "WAIT", "")
	c := countingClient(t, options(t, primary.URI()), counting)
	if err := increment(t, c); err != nil {
		t.Errorf("with default settings: %v", err)
	}
	for _, node := range c.Nodes() {
		if r, err := ReadReplication(t.Context(), node); err != nil || r.NoWait == nil {
			t.Errorf("the refusal is not reported: %+v, %v", r, err)
		}
	}
	configured := countingClient(t, options(t, primary.URI()), Durability{Namespace: "korvet", Replicas: 1, MinReplicas: -1})
	if err := increment(t, configured); !errors.Is(err, ErrNotDurable) {
		t.Errorf("with korvet.redis.replicas=1: %v", err)
	}
}

func TestConfiguredReplicasAreAwaitedAlthoughInfoHidesThem(t *testing.T) {
	t.Parallel()
	primary, replicas := startReplicated(t, 2)
	address := redistest.StartProxy(t, primary, "connected_slaves")
	c := countingClient(t, options(t, address.URI()), Durability{Namespace: "korvet", Replicas: 2, MinReplicas: -1})
	if err := increment(t, c); err != nil || replicas[0].Text("GET", "n") != "1" || replicas[1].Text("GET", "n") != "1" {
		t.Errorf("the write is not on both replicas: %v", err)
	}
}

func TestPromotedReplicaBehindOneAddressTakesWritesAlone(t *testing.T) {
	t.Parallel()
	primary, replicas := startReplicated(t, 1)
	address := redistest.StartProxy(t, primary)
	var rewinds atomic.Int32
	d := counting
	d.OnRewind = func(string, Identity) { rewinds.Add(1) }
	c := countingClient(t, options(t, address.URI()), d)
	if err := increment(t, c); err != nil {
		t.Fatal(err)
	}
	primary.Kill()
	replicas[0].Do("REPLICAOF", "NO", "ONE")
	address.Point(replicas[0])
	redistest.Eventually(t, "a write after the failover", func() bool { return increment(t, c) == nil })
	if s := stateOf(c); s.known != 1 || !s.witnessed || rewinds.Load() != 0 {
		t.Errorf("state %+v after %d rewinds", s, rewinds.Load())
	}

	replicas[0].Replica()
	w := ReplicasOf(c).waiter(ReplicasOf(c).topology.Owner(""))
	redistest.Eventually(t, "the new replica to be in sync", func() bool { return stateOf(c).inSync == 1 })
	_ = w.withConn(t.Context(), func() error {
		if w.promoted {
			t.Error("the primary would skip the pause when it loses its new replica")
		}
		return nil
	})
}

func TestPrimaryThatLacksConfirmedWritesIsReported(t *testing.T) {
	t.Parallel()
	primary, _ := startReplicated(t, 1)
	var rewinds atomic.Int32
	d := counting
	d.OnRewind = func(string, Identity) { rewinds.Add(1) }
	c := countingClient(t, options(t, primary.URI()), d)
	primary.Do("SAVE")
	if err := increment(t, c); err != nil {
		t.Fatal(err)
	}
	primary.Restart()
	redistest.Eventually(t, "the rewind to be reported", func() bool { return rewinds.Load() == 1 })
}

func TestSingleServerCostsNoConfirmation(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	o := options(t, s.URI())
	o.Durability = counting
	topology, _ := Discover(o, slog.New(slog.DiscardHandler))
	defer topology.Close()
	r := NewReplicas(topology)
	defer r.Close()
	r.Count(t.Context())
	if keys := s.Text("DBSIZE"); r.Awaited("key") || keys != "0" {
		t.Errorf("writes wait: %t; keys: %s", r.Awaited("key"), keys)
	}
	s.Replica()
	redistest.Eventually(t, "a later replica to be waited for", func() bool { return r.Awaited("key") })
}

func TestReplicaState(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(1000+second), 0) }
	s := &replicaState{Durability: &counting}
	expect := func(when string, known, inSync, minimum int) {
		t.Helper()
		if s.known != known || s.inSync != inSync || s.minimum() != minimum {
			t.Errorf("%s: %d known, %d in sync, minimum %d; want %d, %d, %d", when, s.known, s.inSync, s.minimum(), known,
				inSync, minimum)
		}
	}
	s.setInSync(1, at(0))
	s.setKnown(1, at(0))
	expect("first contact", 1, 1, 1)

	s.setInSync(2, at(1))
	s.setKnown(1, at(10))
	expect("a backup tool has attached", 1, 2, 1)
	s.observe(1, 1, at(11))
	s.observe(1, 1, at(14))
	expect("it has just left", 1, 2, 1)
	s.observe(1, 1, at(15))
	s.setKnown(1, at(30))
	expect("it is gone", 1, 1, 1)

	s.setInSync(0, at(31))
	if !s.needsWitnesses() || s.admit(1) == nil {
		t.Error("a primary continues without its replica and without witnesses")
	}
	s.witnessed = true
	expect("witnessed", 1, 0, 0)
	if s.admit(1) != nil || s.admit(2) == nil {
		t.Error("a lone primary must admit min.insync.replicas=1 and refuse 2")
	}

	s.setInSync(2, at(40))
	s.setKnown(1, at(55))
	expect("a second replica has stayed", 2, 2, 1)
	s.setInSync(0, at(60))
	if s.needsWitnesses() || s.admit(1) == nil {
		t.Error("one server of three may continue")
	}
}

func TestReplicasAreReadFromInfo(t *testing.T) {
	info := "connected_slaves:4\r\nslave0:ip=10.0.0.2,port=6379,state=online,offset=90,lag=1\r\n" +
		"slave1:ip=::1,port=7,state=wait_bgsave,offset=0,lag=0\r\nslave2:ip=0.0.0.0,port=0,state=online,offset=100,lag=9\r\n" +
		"master_repl_offset:100\r\n"
	want := []Replica{{"10.0.0.2:6379", true, 10, 1}, {"[::1]:7", false, 100, 0}, {"", true, 0, 9}, {Online: true}}
	got := ListReplicas(info)
	if online, responding := countReplicas(got); !slices.Equal(got, want) || online != 3 || responding != 2 {
		t.Errorf("%+v: %d online, %d responding", got, online, responding)
	}
}

func FuzzReplicaReplies(f *testing.F) {
	f.Add("connected_slaves:1\r\nslave0:ip=x,port=1,state=online,offset=9,lag=1\r\nmaster_repl_offset:10\r\n")
	f.Add("id 127.0.0.1:1@2 myself,master - 0 5 1 connected 0-10\n")
	f.Fuzz(func(t *testing.T, reply string) {
		for _, r := range ListReplicas(reply) {
			if r.LagBytes < 0 {
				t.Errorf("%+v is ahead of its primary", r)
			}
		}
		if n, _ := decodeReplicaCount(reply, "", reply, false); n < 0 {
			t.Errorf("%d replicas", n)
		}
		primariesReached(reply, time.Time{})
	})
}

func TestCountOfAnotherShardIsIgnored(t *testing.T) {
	const info = "master_replid:new\r\nmaster_replid2:old\r\n"
	for value, want := range map[string]bool{
		"2 a:1 new": true, "2 b:1 old": true, "2 a:1 restarted": true, "2 b:1 other": false, "": false,
	} {
		if _, found := decodeReplicaCount(value, "a:1", info, true); found != want {
			t.Errorf("%q counts: %t", value, found)
		}
	}
}

func TestWitnessesMustBeAMajorityThatReachedThePrimaryLater(t *testing.T) {
	after := time.UnixMilli(5000)
	early, late := after.Add(-time.Second), after.Add(time.Second)
	reached, silent := sentinelReport{primary: "a", at: late, reached: late}, sentinelReport{primary: "a", at: late, reached: early}
	for name, c := range map[string]struct {
		reports []sentinelReport
		want    bool
	}{
		"two of three":   {[]sentinelReport{reached, reached}, true},
		"cut off":        {[]sentinelReport{reached, silent, silent}, false},
		"replaced":       {[]sentinelReport{reached, {primary: "b", at: late, reached: late}}, false},
		"being replaced": {[]sentinelReport{reached, reached, {primary: "a", at: late, failingOver: true}}, false},
	} {
		if got := sentinelsReached(c.reports, 3, "a", after); got != c.want {
			t.Errorf("%s: witnessed is %t", name, got)
		}
	}
	const nodes = "a h:1@2 myself,master - 0 0 1 connected 0-9\nb h:3@4 master - 0 PONG 2 connected 10-19\n" +
		"c h:5@6 master,fail - 0 1000 3 disconnected 20-29\nd h:7@8 slave b 0 9000 2 connected\n"
	for pong, want := range map[string]bool{"4000": false, "6000": true} {
		if got := primariesReached(strings.Replace(nodes, "PONG", pong, 1), after); got != want {
			t.Errorf("with a reply at %s ms: witnessed is %t", pong, got)
		}
	}
}
