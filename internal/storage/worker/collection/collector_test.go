package collection

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/replicatest"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

func TestObjectStaysUntilAGracePeriodAfterItsLastReference(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	ref := r.create("t")
	m := r.write(ref)
	r.must(produce(t.Context(), m, r.create("plain"), 0, record.BatchLayout))
	r.create("empty")
	r.collectAfter(grace, grace, grace)
	r.expectLog(m, ref, 1)
	r.must(m.DeleteBefore(t.Context(), ref, 1))
	r.collectAfter(epochLength, grace/2)
	r.expectFiles(2)
	r.collectAfter(grace / 2)
	r.expectFiles(0)
}

func TestObjectStaysWhileABackupHoldsIt(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	ref := r.create("t")
	r.must(r.write(ref).DeleteBefore(t.Context(), ref, 1))
	r.collectAfter(grace)
	r.elapsed += 2 * grace

	held := r.collector(r.localStore, r.store)
	held.Hold = func(context.Context) bool { return true }
	r.must(held.Collect(t.Context()))
	r.expectFiles(2)
	r.collectAfter(0)
	r.expectFiles(0)
}

func TestFolderStaysWhileItCanGainReferences(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	r.write(r.create("t"))
	r.topics = nil
	r.collectAfter(0, grace)
	r.expectFiles(2)
	r.collectAfter(grace)
	r.expectFiles(0)
}

func TestFailoverRestartsTheGracePeriod(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	r.write(r.create("t"))
	r.topics = nil
	r.collectAfter(grace)
	r.localStore = workertest.OpenLocalStore(t, redistest.Start(t).URI())
	r.collectAfter(grace)
	r.expectFiles(2)
	r.collectAfter(grace)
	r.expectFiles(0)
}

func TestAPrimaryThatIsCutOffFromItsReplicasDeletesNothing(t *testing.T) {
	redis := redistest.Start(t)
	pair := replicatest.Start(t, redis)
	r := newRig(t, redis)
	r.write(r.create("t"))
	r.topics = nil
	r.collectAfter(grace)
	r.elapsed += 2 * grace

	pair.Cut()
	c := r.collector(r.localStore, r.store)
	c.Replicas = pair.Replicas()
	if _, err := c.Collect(t.Context()); err == nil {
		t.Error("the round succeeded")
	}
	r.expectFiles(2)
}

func TestIncompleteScanDeletesNothing(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	r.write(r.create("t"))
	r.topics = nil
	r.collectAfter(grace)
	r.elapsed += 2 * grace
	r.redis.Do("SET", redisstream.NewKeys("korvet", r.create("broken").Topic, 0).Segments, "not a hash")
	c := r.collector(r.localStore, r.store)
	if _, err := c.Collect(t.Context()); err == nil || !strings.Contains(err.Error(), "broken-0") {
		t.Errorf("unreadable partition: %v", err)
	}
	c.Topics = func(context.Context) ([]*metadata.Topic, error) { return nil, metadata.ErrUnavailable }
	if _, err := c.Collect(t.Context()); !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("unreadable topics: %v", err)
	}
	r.expectFiles(2)
}

func TestUndeletableObjectKeepsOnlyItsOwnEpoch(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	var locked string
	c := r.collector(r.localStore, storetest.Locked{
		Store: r.store, IsLocked: func(l string) bool { return l == locked },
	})
	for epoch := range l0ref.UploadEpoch(3) {
		location := c.Objects.Location(l0ref.Object{UploadEpoch: epoch})
		r.must(nil, r.store.Put(t.Context(), location, strings.NewReader("orphan")))
	}
	locked = c.Objects.Location(l0ref.Object{UploadEpoch: 0})
	r.collectAfter(0)
	r.elapsed += 2 * grace
	if deleted, err := c.Collect(t.Context()); deleted != 2 || !errors.Is(err, objstore.ErrUndeletable) {
		t.Errorf("deleted %d epochs, error %v", deleted, err)
	}
	r.expectFiles(1)
	r.collectAfter(0, grace) // with a store that has lifted the lock
	r.expectFiles(0)
}

func TestIdlePartitionRejectsDelayedAppendsAndCostsOneCommand(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	ref, keys := r.create("t"), redisstream.NewKeys("korvet", "t", 0)
	before := time.Now().UnixMilli()
	r.must(r.write(ref).DeleteBefore(t.Context(), ref, 1))
	r.topics[0].Partitions, r.elapsed = 300, grace
	c := r.collector(r.localStore, r.store)
	r.must(c.Collect(t.Context()))

	client := r.redis.Client()
	withinLease := fmt.Sprint(before+2900, "-1")
	delayed := client.B().Arbitrary("XADD", keys.Stream, withinLease, "ref", "x").Build()
	if err := client.Do(t.Context(), delayed).Error(); err == nil {
		t.Error("Redis accepted a delayed append")
	}
	r.redis.Do("CONFIG", "RESETSTAT")
	r.must(c.Collect(t.Context()))
	stats := r.redis.Do("INFO", "commandstats")
	if !strings.Contains(stats.String(), "hget:calls=300,") || strings.Contains(stats.String(), "xinfo") {
		t.Errorf("commands of a second scan: %s", stats.String())
	}

	got, err := produce(t.Context(), r.broker(r.localStore, r.store), ref, 1, record.SharedLayout)
	if err != nil || got.BaseOffset != 1 {
		t.Fatalf("append after the scan: %+v, %v", got, err)
	}
	tokens, _ := r.localStore.Tokens(t.Context(), []redisstream.Keys{keys})
	if state := r.redis.Do("HKEYS", keys.State(tokens[0])); strings.Contains(state.String(), "void") {
		t.Errorf("the fence took the raised floor for a foreign entry: %s", state.String())
	}
	r.elapsed += 2 * grace
	r.must(c.Collect(t.Context()))
	r.expectFiles(3)
}

func TestLeaseWithoutAppendsKeepsNoObject(t *testing.T) {
	r := newRig(t, redistest.Start(t))
	ref, keys := r.create("t"), redisstream.NewKeys("korvet", "t", 0)
	r.must(r.write(ref).DeleteBefore(t.Context(), ref, 1))
	tokens, _ := r.localStore.Tokens(t.Context(), []redisstream.Keys{keys})
	r.redis.Do("HSET", keys.State(tokens[0]), "exp", fmt.Sprint(time.Now().Add(3*grace).UnixMilli()))
	r.collectAfter(grace, grace)
	r.expectFiles(0)
}

// process is the connections of a process that is killed at a counted operation. Its context ends then.
type process struct {
	ctx        context.Context
	localStore *redisstream.Store
	store      *storetest.Cut
}

// killAtEveryOperation repeats a test until its process survives: killed before and after each store operation, and
// before each Redis command.
func killAtEveryOperation(t *testing.T, test func(r *rig, p process)) {
	redis := redistest.Start(t)
	for _, where := range []string{"before-store", "after-store", "redis"} {
		n := 0
		for killed := true; killed && !t.Failed(); n++ {
			killed = false
			t.Run(fmt.Sprint(where, "-", n), func(t *testing.T) {
				r, commands := newRig(t, redis), -1
				if where == "redis" {
					commands = n
				}
				ctx, kill := context.WithCancel(t.Context())
				defer kill()
				fuse, store := workertest.NewFuse(t, redis.Addr(), commands), storetest.NewCut(r.store)
				fuse.Blown = func() { store.Limit(0, storetest.Before, nil); kill() }
				hows := map[string]storetest.How{"before-store": storetest.Before, "after-store": storetest.After}
				if how, ok := hows[where]; ok {
					store.Limit(n, how, func() { fuse.Blow(); kill() })
				}
				test(r, process{ctx, workertest.OpenLocalStore(t, fuse.URI()), store})
				killed = ctx.Err() != nil
			})
		}
		if t.Logf("%s: %d kills", where, n-1); n < 3 {
			t.Errorf("%s: too few operations were counted", where)
		}
	}
}

func TestKilledWriterLosesAndStrandsNothing(t *testing.T) {
	t.Parallel()
	killAtEveryOperation(t, func(r *rig, p process) {
		ref, dying, next := r.create("t"), r.broker(p.localStore, p.store), byte(0)
		for ; next < 2; next++ {
			if _, err := produce(p.ctx, dying, ref, next, record.SharedLayout); err != nil {
				break
			}
		}
		r.uploads.Wait()
		successor := r.broker(r.localStore, r.store)
		for ; next < 3; next++ { // the producer retries only what was not acknowledged
			r.must(produce(r.Context(), successor, ref, next, record.SharedLayout))
		}
		r.collectAfter(grace, grace)
		r.expectLog(successor, ref, 3)
		r.topics = nil
		r.collectAfter(0, grace)
		r.expectFiles(0)
	})
}

func TestKilledCollectorDeletesNothingReferenced(t *testing.T) {
	t.Parallel()
	killAtEveryOperation(t, func(r *rig, p process) {
		live, idle := r.create("live"), r.create("idle")
		m, c := r.write(live), r.collector(p.localStore, p.store)
		r.must(r.write(idle).DeleteBefore(r.Context(), idle, 1))
		for epoch := range l0ref.UploadEpoch(2) {
			location := c.Objects.Location(l0ref.Object{UploadEpoch: epoch})
			r.must(nil, r.store.Put(r.Context(), location, strings.NewReader("orphan")))
		}
		r.collectAfter(0)
		r.elapsed += 2 * grace
		if deleted, err := c.Collect(p.ctx); p.ctx.Err() == nil && (err != nil || deleted != 2) {
			r.Errorf("deleted %d epochs, error %v", deleted, err)
		}
		r.collectAfter(grace)
		r.expectFiles(3)
		r.expectLog(m, live, 1)
		r.topics = r.topics[1:]
		r.collectAfter(0, grace)
		r.expectFiles(0)
	})
}
