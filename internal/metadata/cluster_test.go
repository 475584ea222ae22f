package metadata

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestNewerBrokerWithTheSameIDStopsTheOlderOne(t *testing.T) {
	redis := redistest.Start(t)
	opt := options(t, 1)
	opt.Heartbeat = time.Millisecond
	older := open(t, redis, opt)
	stopped := make(chan error, 1)
	go func() { stopped <- older.Run(context.Background()) }()
	newer := open(t, redis, options(t, 1))
	if err := <-stopped; !errors.Is(err, ErrSuperseded) {
		t.Errorf("the older one ended with %v, want ErrSuperseded", err)
	}
	if err := newer.Heartbeat(t.Context()); err != nil {
		t.Errorf("the newer one: %v", err)
	}
	if _, err := older.Topics.Create(t.Context(), "t", 1, nil); !errors.Is(err, ErrSuperseded) {
		t.Errorf("create on the older one: %v, want ErrSuperseded", err)
	}
	if err := older.Cluster.Leave(t.Context()); err != nil {
		t.Errorf("leave: %v", err)
	}
	if err := newer.Heartbeat(t.Context()); err != nil || len(newer.Cluster.Nodes()) != 1 ||
		newer.Cluster.Nodes()[0].BootID != newer.Cluster.Self().BootID {
		t.Errorf("brokers %+v, %v, want the newer one alone", newer.Cluster.Nodes(), err)
	}
}

func TestBootIDsRiseAlthoughTheClockWentBack(t *testing.T) {
	redis := redistest.Start(t)
	redis.Do("HSET", "korvet:meta", "format", "8", "cluster_id", "c")
	redis.Do("HSET", "korvet:broker:nodes", "1", `{"id":1,"boot":"0fffffff-ffff-7000-8000-000000000000"}`)
	s := open(t, redis, options(t, 1))
	if id := s.Cluster.Self().BootID.String(); id <= "0fffffff-ffff-7000-8000-000000000000" {
		t.Errorf("boot id %s is not above the one before", id)
	}
}

func TestBrokerIsUnknownToTheOthersUntilItJoins(t *testing.T) {
	redis := redistest.Start(t)
	running := open(t, redis, options(t, 1))
	starting, err := Open(t.Context(), redis.Client(), options(t, 2))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(starting.Heartbeat(t.Context()), running.Heartbeat(t.Context())); err != nil {
		t.Fatal(err)
	}
	if n := running.Cluster.Nodes(); len(n) != 1 || n[0].ID != 1 {
		t.Errorf("brokers %+v before 2 joined, want 1", n)
	}
	if n := starting.Cluster.Nodes(); len(n) != 2 || starting.Cluster.CutOff() {
		t.Errorf("the starting broker knows %+v, want 1 and itself; cut off: %t", n, starting.Cluster.CutOff())
	}
	if err := errors.Join(starting.Join(t.Context()), running.Heartbeat(t.Context())); err != nil {
		t.Fatal(err)
	}
	if n := running.Cluster.Nodes(); len(n) != 2 {
		t.Errorf("brokers %+v after 2 joined, want 1 and 2", n)
	}
}

func TestNodesListsOnlyLiveBrokers(t *testing.T) {
	redis := redistest.Start(t)
	a := open(t, redis, options(t, 2))
	b := open(t, redis, options(t, 1))
	redis.Do("HSET", "korvet:broker:nodes", "3",
		`{"id":3,"boot":"01890a5d-ac96-774b-bcce-b302099a8057","host":"dead","port":1,"seen":1000}`)
	if err := a.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := a.Cluster.Nodes(); len(n) != 2 || n[0].ID != 1 || n[1].ID != 2 || n[0].Host != "broker1" ||
		n[0].Port != 9092 {
		t.Errorf("live brokers %+v, want 1 and 2", n)
	}
	if err := b.Cluster.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := a.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := a.Cluster.Nodes(); len(n) != 1 || n[0].ID != 2 {
		t.Errorf("live brokers %+v after 1 left, want 2", n)
	}
}

func TestHeartbeatsDoNotRegisterABrokerThatHasLeft(t *testing.T) {
	redis := redistest.Start(t)
	for range 20 {
		s := open(t, redis, options(t, 1))
		var concurrent sync.WaitGroup
		concurrent.Go(func() { _ = s.Heartbeat(t.Context()) })
		err := s.Cluster.Leave(t.Context())
		concurrent.Wait()
		if err := errors.Join(err, s.Heartbeat(t.Context())); err != nil {
			t.Fatal(err)
		}
		if n := redis.Text("HLEN", "korvet:broker:nodes"); n != "0" {
			t.Fatalf("%s brokers are registered after the only one left", n)
		}
	}
}

func TestBrokerRegistersAgainAfterRedisLostItsEntry(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	redis.Do("DEL", "korvet:broker:nodes")
	if err := s.Heartbeat(t.Context()); err != nil || len(s.Cluster.Nodes()) != 1 {
		t.Errorf("brokers %+v, %v, want this one", s.Cluster.Nodes(), err)
	}
}

func TestRunEndsWithItsContext(t *testing.T) {
	s := open(t, redistest.Start(t), options(t, 1))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Run(ctx); err != nil {
		t.Errorf("run: %v", err)
	}
}
