package redisstream

import (
	"log/slog"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func openCluster(t *testing.T, cluster *redistest.Cluster) *Store {
	o := testOptions(t, cluster.Servers()[0])
	o.Cluster, o.Seeds = true, []string{o.Address}
	s := NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	t.Cleanup(s.Close)
	return s
}

// L0 collection and the cleanup of tables wait for an hour after each change of this identity.
func TestClusterIdentityOutlastsProcessesAndSlotMoves(t *testing.T) {
	t.Parallel()
	cluster := redistest.StartShards(t, redistest.Spec{Shards: 2})
	first, keys := openCluster(t, cluster), NewKeys("korvet", "t", 0)
	must(first.CheckClock(t.Context())) // reaches all shards
	before := first.Identity()
	cluster.MigrateSlot(keys.Stream)
	redistest.Eventually(t, "the slot to be followed", func() bool {
		_, err := first.ReadStatus(t.Context(), keys)
		return err == nil
	})
	second := openCluster(t, cluster)
	must(second.CheckClock(t.Context()))
	if first.Identity() != before || second.Identity() != before {
		t.Errorf("identities %v and %v, want %v", first.Identity(), second.Identity(), before)
	}
	cluster.Servers()[1].Restart()
	redistest.Eventually(t, "a restart to change it", func() bool { return first.Identity() != before })
}

func TestMigratingSlotsAndDeadShardsAffectOnlyTheirPartitions(t *testing.T) {
	t.Parallel()
	cluster := redistest.StartShards(t, redistest.Spec{Shards: 2})
	added := cluster.AddShard()
	s := openCluster(t, cluster)
	var keys []Keys
	for i := range int32(8) {
		k := NewKeys("korvet", "t", i)
		cluster.Primary(k.Stream).Do("XADD", k.Stream, ID{1, uint64(i)}.String(), "value", "v")
		keys = append(keys, k)
	}
	check := func(when string, firstFails bool) {
		t.Helper()
		leaders := must(s.Leaders(t.Context(), keys))
		for i, g := range must(s.ReadStatuses(t.Context(), keys)) {
			if fails := i == 0 && firstFails; (g.Err != nil) != fails || leaders[i].Unknown != fails ||
				!fails && g.First.Seq != uint64(i) {
				t.Errorf("%s, partition %d: first entry %v, error %v, leader %+v", when, i, g.First, g.Err, leaders[i])
			}
		}
	}
	check("at first", false)
	moved := keys[0].Stream
	all, own, other := s.Identity(), s.IdentityOf(moved), s.IdentityOf(keys[1].Stream)

	migration := cluster.BeginMigration(moved, added)
	migration.MoveKey(moved)
	check("during a migration", true)
	if v, err := s.ReadStatus(t.Context(), keys[0]); err == nil {
		t.Errorf("a migrating partition reads as %+v", v)
	}
	migration.Finish()
	redistest.Eventually(t, "the slot to be followed", func() bool {
		_, err := s.ReadStatus(t.Context(), keys[0])
		return err == nil
	})
	check("after it", false)
	if s.ShardOf(moved) != added.Addr() || len(s.Shards()) != 3 || s.Identity() == all || s.IdentityOf(moved) == own ||
		s.IdentityOf(keys[1].Stream) != other {
		t.Errorf("the partition is on %s of %v, or the wrong identities changed", s.ShardOf(moved), s.Shards())
	}
	added.Kill()
	check("with a dead shard", true)
}

func TestCPUTimesLeaveOutAShardThatIsDown(t *testing.T) {
	cluster := redistest.StartShards(t, redistest.Spec{Shards: 2})
	s := openCluster(t, cluster)
	redistest.Eventually(t, "both shards to report", func() bool {
		times, _ := s.CPUTimes(t.Context())
		return len(times) == 2
	})

	cluster.Primaries()[0].Kill()

	if times, err := s.CPUTimes(t.Context()); err != nil || len(times) != 1 {
		t.Errorf("CPU times %v, want those of one shard: %v", times, err)
	}
}
