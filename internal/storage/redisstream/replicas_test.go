package redisstream

import (
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// oneReplica is the durability of a primary that is configured with one replica.
var oneReplica = redisconn.Durability{Namespace: "korvet", Replicas: 1, MinReplicas: -1}

func newReplicas(t *testing.T, s *redistest.Server) *redisio.Replicas {
	t.Helper()
	r := redisio.NewReplicas(openStore(t, s).Client)
	t.Cleanup(r.Close)
	return r
}

func confirm(t *testing.T, r *redisio.Replicas, id redisio.Identity, n int) error {
	t.Helper()
	_, err := redisio.Await(testContext(t), func(done func(bool, error)) {
		r.Confirm(id, n, func(err error) { done(true, err) })
	})
	return err
}

// confirmed waits until one replica confirms. A new replica may take a second to report its offset.
func confirmed(t *testing.T, r *redisio.Replicas, id redisio.Identity) {
	t.Helper()
	redistest.Eventually(t, "the replica to confirm", func() bool { return confirm(t, r, id, 1) == nil })
}

func TestReplicaConfirmsAndAFrozenOneDoesNot(t *testing.T) {
	s := redistest.Start(t)
	replica := s.Replica()
	b := &fixture{TB: t, Server: s, localStore: openStore(t, s), keys: NewKeys("korvet", "t", 0)}
	b.conn = b.acquire()
	f, token := b.mustFence(nil)
	ms := max(f.Now, f.Floor+1)
	b.mustSend(appendAt(token, ms, 0, values(3)))
	r := newReplicas(t, s)
	id := b.conn.Identity()
	confirmed(t, r, id)
	if n := replica.Do("XLEN", b.keys.Stream); must(n.AsInt64()) != 3 {
		t.Error("confirmed a write that the replica lacks")
	}
	replica.Pause()
	b.mustSend(appendAt(token, ms+1, 3, values(1)))
	if err := confirm(t, r, id, 1); !errors.Is(err, redisio.ErrReplicasBehind) {
		t.Errorf("a frozen replica: %v", err)
	}
	replica.Resume()
	confirmed(t, r, id)
	if n := replica.Do("XLEN", b.keys.Stream); must(n.AsInt64()) != 4 {
		t.Error("confirmed a write that the replica lacks")
	}
}

// A primary gets a new replication id when its first replica connects, but keeps its connections.
func TestFirstReplicaChangesTheIdentityOfEveryConnection(t *testing.T) {
	for name, notice := range map[string]func(b *fixture) *redisio.Replicas{
		"a reader notices": func(b *fixture) *redisio.Replicas {
			r := redisio.NewReplicas(b.localStore.Client)
			b.Cleanup(r.Close)
			if err := confirm(t, r, b.conn.Identity(), 1); !errors.Is(err, redisio.ErrReplicasBehind) {
				t.Fatalf("without a replica: %v", err)
			}
			b.Replica()
			b.readStatus()
			return r
		},
		"the confirmer notices": func(b *fixture) *redisio.Replicas {
			b.Replica()
			r := redisio.NewReplicas(b.localStore.Client)
			b.Cleanup(r.Close)
			return r
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, _, _ := filled(t, 3)
			before := b.conn.Identity()
			r := notice(b)
			redistest.Eventually(t, "the replica to confirm", func() bool {
				id := b.acquire().Identity()
				return confirm(t, r, id, 1) == nil && id != before && b.localStore.Identity() == id
			})
			redistest.Eventually(t, "the older connection to close", func() bool { return !b.conn.Alive() })
		})
	}
}

func TestConfirmOfAnotherRedisFails(t *testing.T) {
	s := redistest.Start(t)
	s.Replica()
	r := newReplicas(t, s)
	for _, id := range []redisio.Identity{{}, {RunID: "another", ReplID: "incarnation"}} {
		if err := confirm(t, r, id, 1); !errors.Is(err, redisio.ErrReplicasBehind) {
			t.Errorf("identity %v: %v", id, err)
		}
	}
	b := &fixture{TB: t, Server: s, localStore: openStore(t, s), keys: NewKeys("korvet", "t", 0)}
	before := b.acquire().Identity()
	s.Restart()
	redistest.Eventually(t, "the restarted server to be reached", func() bool {
		err := confirm(t, r, before, 0)
		if err == nil {
			t.Error("the restarted server confirmed writes from before its restart")
		}
		return errors.Is(err, redisio.ErrReplicasBehind)
	})
}

func TestRefusedMarkerConfirmsNothing(t *testing.T) {
	s := redistest.Start(t)
	s.Replica()
	r := newReplicas(t, s)
	b := &fixture{TB: t, Server: s, localStore: openStore(t, s), keys: NewKeys("korvet", "t", 0)}
	id := b.acquire().Identity()
	s.Do("CONFIG", "SET", "min-replicas-to-write", "2")
	if err := confirm(t, r, id, 1); err == nil {
		t.Error("confirmed although the marker was refused")
	}
	s.Do("CONFIG", "SET", "min-replicas-to-write", "0")
	confirmed(t, r, id)
	s.Do("CONFIG", "SET", "maxmemory", "1") // a full Redis does not refuse it
	confirmed(t, r, id)
}

func TestEachConfirmCompletesOnce(t *testing.T) {
	s := redistest.Start(t)
	s.Replica()
	r := newReplicas(t, s)
	b := &fixture{TB: t, Server: s, localStore: openStore(t, s), keys: NewKeys("korvet", "t", 0)}
	id := b.acquire().Identity()
	confirmed(t, r, id)
	const n = 500
	answers := make(chan error, 2*n)
	for range n {
		r.Confirm(id, 1, func(err error) { answers <- err })
	}
	for range n {
		if err := <-answers; err != nil {
			t.Errorf("confirm: %v", err)
		}
	}
	r.Close()
	if len(answers) != 0 {
		t.Error("a Confirm completed twice")
	}
}

func TestClosedConfirmerFailsPendingCalls(t *testing.T) {
	s := redistest.Start(t)
	s.Replica().Pause()
	r := newReplicas(t, s)
	b := &fixture{TB: t, Server: s, localStore: openStore(t, s), keys: NewKeys("korvet", "t", 0)}
	reply := make(chan error, 1)
	r.Confirm(b.acquire().Identity(), 2, func(err error) { reply <- err })
	r.Close()
	if err := <-reply; err == nil {
		t.Error("confirmed without enough replicas")
	}
	late := make(chan error, 1)
	r.Confirm(redisio.Identity{}, 1, func(err error) { late <- err })
	if err := <-late; err == nil {
		t.Error("a closed confirmer confirms")
	}
}
