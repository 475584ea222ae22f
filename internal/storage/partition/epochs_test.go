package partition_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// namedFrom waits until the epoch for Metadata is at least minimum, since LeaderEpochs gives up on a slow Redis.
func (f *fixture) namedFrom(ref partition.Ref, minimum int32) (epoch int32) {
	f.t.Helper()
	redistest.Eventually(f.t, fmt.Sprint("a leader epoch of at least ", minimum), func() bool {
		epoch = f.LeaderEpochs(f.t.Context(), []partition.Ref{ref})[0]
		return epoch >= minimum
	})
	return epoch
}

// expectServed checks that the broker serves an epoch before and after its next append.
func (f *fixture) expectServed(ref partition.Ref, epoch int32) {
	f.t.Helper()
	before := f.bounds(ref).LeaderEpoch
	f.mustAppend(ref, "x")
	after := f.bounds(ref).LeaderEpoch
	named := f.namedFrom(ref, 0)
	if before != epoch || after != epoch || named != epoch {
		f.t.Fatalf("served epoch %d, then %d, and named %d; want %d", before, after, named, epoch)
	}
}

type epochMemory struct{ atomic.Int32 }

func (m *epochMemory) InheritedEpoch() int32 { return m.Load() }
func (m *epochMemory) SaveEpoch(epoch int32) { m.Store(epoch) }

// epochRig starts brokers for which Redis's clock stands still, so that no epoch rises because time passes.
type epochRig struct {
	t         *testing.T
	redis     *redistest.Server
	ref       partition.Ref
	nowMs     uint64
	createdOn string
	first     *fixture // the owner 1/a
}

func newEpochRig(t *testing.T) *epochRig {
	r := &epochRig{t: t, redis: redistest.Start(t), ref: newRef("t"), nowMs: uint64(time.Now().UnixMilli())}
	r.first = r.start("1/a", partition.Dependencies{})
	r.createdOn = r.first.Servers()
	return r
}

func (r *epochRig) start(owner string, d partition.Dependencies) *fixture {
	d.Clock, _ = manualClock()
	d.Clock.RedisTime = r.nowMs
	cluster, _ := d.Cluster.(stubCluster)
	cluster.OthersDead = true
	cluster.createdOn = &r.createdOn
	d.Cluster = cluster
	f := newBroker(r.t, r.redis, owner, nil, d)
	redistest.Eventually(r.t, "a connection", f.localStore.Available)
	return f
}

// bystander starts a broker that believes that another one leads.
func (r *epochRig) bystander(leader string) *fixture {
	return r.start("9/a", partition.Dependencies{Cluster: stubCluster{placedOn: leader}})
}

// failPower kills a broker together with Redis, which returns with its last snapshot.
func (r *epochRig) failPower(f *fixture) {
	f.crash()
	r.redis.Kill()
	r.redis.Restart()
}

func TestLeaderServesTheEpochThatAnotherBrokerNamed(t *testing.T) {
	for name, end := range map[string]func(*epochRig){
		"clean stop":    func(r *epochRig) { r.first.close() },
		"crash":         func(r *epochRig) { r.first.crash() },
		"power failure": func(r *epochRig) { r.failPower(r.first) },
	} {
		for _, leader := range []string{"1/b", "2/a"} {
			t.Run(name+" then "+leader, func(t *testing.T) {
				r := newEpochRig(t)
				r.first.expectServed(r.ref, 0)
				r.redis.Do("SAVE")
				end(r)

				epoch := r.bystander(leader).namedFrom(r.ref, 1)
				r.nowMs += 60_000
				r.start(leader, partition.Dependencies{}).expectServed(r.ref, epoch)
			})
		}
	}
}

func TestEpochsRiseThroughRepeatedLossesWithinOneSecond(t *testing.T) {
	for _, kept := range []int64{0, 1} {
		r := newEpochRig(t)
		for range kept {
			r.first.mustAppend(r.ref, "kept")
		}
		r.redis.Do("SAVE")
		r.first.expectServed(r.ref, 0)

		f := r.first
		var lost int32
		var memory epochMemory
		for _, owner := range []string{"1/b", "1/c", "1/d"} {
			r.failPower(f)
			f = r.start(owner, partition.Dependencies{EpochMemory: &memory})
			_, end, err := f.EndOfEpoch(t.Context(), r.ref, lost)
			if end != kept || err != nil {
				t.Fatalf("%s: the lost epoch ends at %d, %v; want %d", owner, end, err, kept)
			}
			lost = f.namedFrom(r.ref, lost+1)
			f.expectServed(r.ref, lost)
		}
	}
}

func TestAppendAfterALossDoesNotReuseEpochZero(t *testing.T) {
	r := newEpochRig(t)
	r.first.expectServed(r.ref, 0)
	r.failPower(r.first)

	f := r.start("1/b", partition.Dependencies{})
	f.mustAppend(r.ref, "new")
	if f.bounds(r.ref).StartEpoch == 0 {
		t.Error("offset 0 has a second record in epoch 0")
	}
}

func TestLeaderCatchesUpWithEpochsFromADisagreementOnPlacement(t *testing.T) {
	r := newEpochRig(t)
	r.first.expectServed(r.ref, 0)
	mistaken := r.bystander("2/a")

	first := mistaken.namedFrom(r.ref, 1)
	for range 20 {
		mistaken.namedFrom(r.ref, first)
		r.first.namedFrom(r.ref, first+1)
	}
	r.first.expectServed(r.ref, first+1)
	if _, end, err := r.first.EndOfEpoch(t.Context(), r.ref, 0); end != 1 || err != nil {
		t.Errorf("epoch 0 ends at %d, %v", end, err)
	}
}

func TestEpochIsAssignedOnAFullRedis(t *testing.T) {
	r := newEpochRig(t)
	r.first.mustAppend(r.ref, "a")
	r.first.close()
	f := r.start("1/b", partition.Dependencies{})

	r.redis.Do("CONFIG", "SET", "maxmemory", "1")
	epoch := f.namedFrom(r.ref, 1)
	r.redis.Do("CONFIG", "SET", "maxmemory", "0")
	f.expectServed(r.ref, epoch)
}

func TestStoredEpochIsNamedAndServedWhileNoneCanBeAssigned(t *testing.T) {
	for name, prevent := range map[string]func(*epochRig, *partition.Dependencies){
		"cut off": func(_ *epochRig, d *partition.Dependencies) {
			var cutOff atomic.Bool
			cutOff.Store(true)
			d.Cluster = stubCluster{cutOff: &cutOff}
		},
		"writes refused": func(r *epochRig, _ *partition.Dependencies) {
			r.redis.Do("CONFIG", "SET", "min-replicas-to-write", "1")
		},
	} {
		r := newEpochRig(t)
		r.first.mustAppend(r.ref, "a")
		r.first.close()
		var d partition.Dependencies
		prevent(r, &d)

		f := r.start("1/b", d)
		named := f.namedFrom(r.ref, 0)
		served := f.bounds(r.ref).LeaderEpoch
		if named != 0 || served != 0 {
			t.Errorf("%s: named epoch %d and served %d", name, named, served)
		}
	}
}

func TestAssignedEpochIsFencedWhenItsBrokerIsCutOff(t *testing.T) {
	r := newEpochRig(t)
	r.first.mustAppend(r.ref, "a")
	r.first.close()
	var cutOff atomic.Bool
	f := r.start("1/b", partition.Dependencies{Cluster: stubCluster{cutOff: &cutOff}})
	epoch := f.bounds(r.ref).LeaderEpoch

	cutOff.Store(true)
	f.bounds(r.ref)
	redistest.Eventually(t, "the epoch to be stored", func() bool {
		stored, _ := f.readStatus(r.ref)
		return stored.Epoch == epoch
	})
}

func TestPrimaryWithoutItsReplicasAssignsNoEpoch(t *testing.T) {
	r := newEpochRig(t)
	r.first.mustAppend(r.ref, "a")
	replicas := &gate{answer: func() error { return redisio.ErrReplicasBehind }}
	f := r.start("2/a", partition.Dependencies{Replicas: replicas})

	if epoch := f.namedFrom(r.ref, 0); epoch != 0 {
		t.Errorf("assigned epoch %d", epoch)
	}
	replicas.open(func() error { return nil })
	f.namedFrom(r.ref, 1)
}

func TestEpochOfARecreatedTopicSurvivesTheEarlierOnesDeletion(t *testing.T) {
	r := newEpochRig(t)
	r.createdOn = "another server"
	r.first.mustAppend(r.ref, "a")
	recreated := newRef("t")
	epoch := r.bystander("2/a").namedFrom(recreated, 1)

	r.remove(r.ref)
	r.nowMs += 60_000
	r.start("2/a", partition.Dependencies{}).expectServed(recreated, epoch)
}

func TestAssignedEpochEndsWithItsTopic(t *testing.T) {
	r := newEpochRig(t)
	r.createdOn = "another server"
	r.first.namedFrom(r.ref, 1)

	r.createdOn = r.first.Servers()
	if epoch := r.first.namedFrom(newRef("t"), 0); epoch != 0 {
		t.Errorf("a re-created topic begins with epoch %d", epoch)
	}
	r.remove(r.ref)
	if keys := r.redis.Text("DBSIZE"); keys != "0" {
		t.Errorf("%s keys are left", keys)
	}
}

// remove deletes a partition and its tombstone.
func (r *epochRig) remove(ref partition.Ref) {
	err := r.first.DeletePartition(r.t.Context(), ref)
	if err == nil {
		keys := redisstream.NewKeys("korvet", ref.Topic, ref.Partition)
		err = r.first.localStore.RemoveTombstone(r.t.Context(), keys, ref.TopicID())
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func TestNamingEpochsOfIdlePartitionsTakesFewCommands(t *testing.T) {
	r := newEpochRig(t)
	refs := make([]partition.Ref, 2000)
	for i := range refs {
		refs[i] = partition.Ref{Topic: "idle", ID: r.ref.ID, Partition: int32(i)}
	}
	expect := func(what string, each int) {
		r.redis.Do("CONFIG", "RESETSTAT")
		r.first.LeaderEpochs(t.Context(), refs)
		if commands, stats := dataCommands(r.redis); commands > each*len(refs) {
			t.Errorf("%s: more than %d commands for each partition:\n%s", what, each, stats)
		}
	}

	expect("new topic", 1)
	r.createdOn = "another server"
	r.first.namedFrom(r.ref, 1) // loads the script
	expect("new server", 5)
	redistest.Eventually(t, "all epochs", func() bool { return slices.Min(r.first.LeaderEpochs(t.Context(), refs)) > 0 })
	expect("assigned", 1)
}
