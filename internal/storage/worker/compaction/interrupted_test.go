package compaction

import (
	"log/slog"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// dieCopying crashes a worker in the middle of a rewrite.
func (l *keyedLog) dieCopying() {
	l.Helper()
	l.fill(4000, 100)
	passed := false
	for n := 1; l.number("EXISTS", l.keys.Rewrite) == 0; n++ {
		if !passed && len(l.target().Status.Compaction.PendingRewrites) > 0 { // only the rewrite is left to do
			passed, n = true, 1
		}
		if l.seen.rewrites > 0 {
			l.Fatal("no worker died while it copied")
		}
		f := workertest.NewFuse(l, l.Addr(), n)
		_ = l.compactor(workertest.OpenLocalStore(l, f.URI())).Compact(l.Context(), l.target())
	}
}

func TestNextPassRemovesTheCopyOfAWorkerThatDied(t *testing.T) {
	l := newKeyedLog(t)
	l.dieCopying()
	want := l.content()
	l.fence++
	l.compact()
	l.want(want)
	if n := l.number("EXISTS", l.keys.Rewrite); n != 0 || l.seen.rewrites != 1 {
		t.Errorf("%d copies are left, %d rewrites", n, l.seen.rewrites)
	}
}

func TestCopyIsRemovedOnAFullRedis(t *testing.T) {
	l := newKeyedLog(t)
	l.put("a=1")
	l.Do("XADD", l.keys.Rewrite, "1-1", "f", "v")
	l.exceedMaxmemory()
	if l.compact(); l.number("EXISTS", l.keys.Rewrite) != 0 {
		t.Error("the copy is left")
	}
}

// awaitingReplicas makes a compactor that waits for the replicas of the log's Redis.
func (l *keyedLog) awaitingReplicas() *Compactor {
	l.Helper()
	parsed, err := redisconn.ParseURI(l.URI())
	if err != nil {
		l.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 1, 1, 20*time.Second
	o.Durability = redisconn.Durability{Namespace: "korvet", Replicas: redisconn.CountReplicas, MinReplicas: -1}
	client := redisio.Open(o, slog.New(slog.DiscardHandler))
	l.Cleanup(client.Close)
	r := redisio.NewReplicas(client)
	l.Cleanup(r.Close)
	r.Count(l.Context())
	c := l.compactor(l.localStore)
	c.AwaitReplicas(r)
	return c
}

func TestOnlyReplicatedRecordsAreCompacted(t *testing.T) {
	l := newKeyedLog(t)
	replica := l.Replica()
	l.cfg.MinInsyncReplicas = 2
	c := l.awaitingReplicas()
	l.put("a=1", "a=2", "x=1")
	replica.Pause()
	l.put("a=3", "x=2")
	pass := func() {
		t.Helper()
		if err := c.Compact(t.Context(), l.target()); err != nil {
			t.Fatal(err)
		}
	}
	pass()
	l.want("0:a=1 1:a=2 2:x=1 3:a=3 4:x=2")
	if l.seen.n != 0 {
		t.Errorf("a pass is reported: %+v", &l.seen)
	}
	replica.Resume()
	redistest.Eventually(t, "a pass", func() bool { pass(); return l.seen.n == 1 })
	l.want("2:x=1 3:a=3 4:x=2") // passes skip the newest append
}

func TestCompactionNeedsNoReplicaOnASingleServer(t *testing.T) {
	l := newKeyedLog(t)
	l.cfg.MinInsyncReplicas = 2
	l.put("a=1", "a=2", "x=1")
	if err := l.awaitingReplicas().Compact(t.Context(), l.target()); err != nil {
		t.Fatal(err)
	}
	l.want("1:a=2 2:x=1")
}
