package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func memberSite(t *testing.T, p *harness.Peers, m *harness.Machine, tier []string) *site {
	settings := slices.Concat(p.Settings, tier, []string{"--korvet.redis.data-dir=" + m.DataDir})
	return &site{T: t, broker: m.Broker, dir: m.DataDir, settings: settings}
}

func TestAReplicatedClusterIsRestoredAsOneMachineOrThree(t *testing.T) {
	store := newBucket(t)
	cluster := harness.StartPeers(t, 3, store.tier("original")...)
	follower := memberSite(t, cluster, cluster.Machines[(cluster.Primary().ID+1)%3], store.tier("original"))
	traffic := follower.newTraffic("tiered", "compacted")
	stop := traffic.flow()
	follower.awaitCopy("tiered", "compacted")

	target := t.TempDir()
	memberSite(t, cluster, cluster.Primary(), store.tier("original")).backUp(target)
	stop()
	count := traffic.send(1)
	must(t, traffic.begin(t.Context(), aborted))
	follower.backUp(target)
	follower.expectFailure("on any running member", "backup", "create", target, "--korvet.redis.data-dir="+t.TempDir())

	single := newSite(t).restore(target).start()
	traffic.expectAt(single, count, count)
	single.broker.Stop()

	// A restored directory in a member's place must not join the original.
	follower.broker.Stop()
	intruder := cluster.NewMachine((cluster.Primary().ID+1)%3, t.TempDir(), store.tier("intruder")...)
	memberSite(t, cluster, intruder, store.tier("intruder")).restore(target)
	intruder.Launch()
	redistest.Eventually(t, "the refusal", func() bool { return strings.Contains(intruder.Logs(), "does not join the cluster") })
	intruder.Crash()

	second := harness.NewPeers(t, 3)
	for id := range second.Machines {
		second.Machines[id] = second.NewMachine(id, t.TempDir(), store.tier("second")...)
	}
	restored := memberSite(t, second, second.Machines[0], store.tier("second")).restore(target)
	for _, m := range second.Machines {
		m.Launch()
	}
	second.AwaitHealthy()

	// The original's producer cannot commit what the backup has of its transaction.
	id, epoch, err := traffic.client.ProducerID(t.Context())
	must(t, err)
	commit := kmsg.EndTxnRequest{TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch, Commit: true}
	response, err := commit.RequestWith(t.Context(), restored.kafka())
	if err != nil || response.ErrorCode != kerr.TransactionAbortable.Code {
		t.Errorf("the commit gets %+v, %v", response, err)
	}
	traffic.expectAt(restored, count, count)
}

func TestOneMachineWithoutTablesBecomesAClusterWithoutAStore(t *testing.T) {
	single := newSite(t).start()
	traffic := single.newTraffic("plain")
	traffic.send(10)
	schema := single.register("Early")
	plain, tiered := t.TempDir(), t.TempDir()
	single.backUp(plain)
	single.client("topics", "create", "fares", "--table", "json")
	single.backUp(tiered)

	cluster := harness.NewPeers(t, 3)
	for id := range cluster.Machines {
		cluster.Machines[id] = cluster.NewMachine(id, t.TempDir())
	}
	restored := memberSite(t, cluster, cluster.Machines[0], nil)
	restored.expectFailure("has tiered topics", "backup", "restore", tiered)
	restored.restore(plain)
	for _, m := range cluster.Machines {
		m.Launch()
	}
	cluster.AwaitHealthy()

	traffic.expectAt(restored, 10, 10)
	if early, other := restored.register("Early"), restored.register("Other"); early != schema || other <= schema {
		t.Errorf("the schemas have the ids %d and %d, want %d and a higher one", early, other, schema)
	}
	restored.backUp(t.TempDir())
}

func ownRedisSite(t *testing.T, redis *redistest.Server, settings ...string) *site {
	s := &site{T: t, settings: slices.Concat(quick, settings)}
	s.broker = harness.Start(t, harness.Options{Own: true, Redis: redis, Args: s.settings})
	return s
}

func TestYourOwnRedisIsBackedUpOverTheNetwork(t *testing.T) {
	for _, diskless := range []string{"yes", "no"} {
		t.Run("diskless "+diskless, func(t *testing.T) {
			redis := redistest.Start(t, "--repl-diskless-sync", diskless)
			s := ownRedisSite(t, redis, "--korvet.redis.uri=redis://"+redis.Addr()+"/3", "--korvet.storage.remote.path=file://"+t.TempDir())
			traffic := s.newTraffic("tiered")
			traffic.send(10)
			s.awaitCopy("tiered")
			target := t.TempDir()
			s.backUp(target)
			traffic.expectAt(s, 10, 10) // Its writes wait for no replica.
			traffic.expectAt(newSite(t).restore(target).start(), 10, 10)

			other := redistest.Start(t)
			settings := []string{"--korvet.redis.uri=redis://" + other.Addr() + "/5", "--korvet.storage.remote.path=file://" + t.TempDir()}
			files := t.TempDir()
			(&site{T: t, settings: settings}).restore(target, "--data-dir", files)
			other.Kill()
			other.RestartWith("--dir", files, "--appendonly", "yes")
			traffic.expectAt(ownRedisSite(t, other, settings...), 10, 10)

			redis.Do("ACL", "SETUSER", "default", "-sync")
			s.expectFailure("+sync +replconf", "backup", "create", target)
			s.expectFailure("need-another-way", "backup", "create", target, "--korvet.storage.local.redis.uri="+other.URI())
		})
	}
}

func TestSentinelWithoutAStoreIsBackedUpUnderTraffic(t *testing.T) {
	sentinel := redistest.StartSentinel(t, redistest.Spec{Replicas: 1})
	s := ownRedisSite(t, sentinel.Primary(""), sentinel.Settings()...)
	traffic := s.newTraffic("plain")
	before := traffic.send(10)

	stop := traffic.flow()
	target := t.TempDir()
	s.backUp(target)
	stop()
	after := traffic.send(10)
	traffic.expectAt(newSite(t).restore(target).start(), before, after-10)
}

func TestABackupIsTheWayBackFromAnUpgrade(t *testing.T) {
	t.Run("0.6.0", func(t *testing.T) { upgradeAndGoBack(t, harness.Format6, 6) })
	t.Run("0.7.0", func(t *testing.T) { upgradeAndGoBack(t, harness.Format7, 7) })
	t.Run("0.8.0", func(t *testing.T) { upgradeAndGoBack(t, harness.Format8, 8) })
}

func upgradeAndGoBack(t *testing.T, commit string, format int) {
	release := harness.Release(t, commit)
	s := newSite(t, quick...).startBinary(release)
	traffic := s.newTraffic()
	traffic.send(10)
	s.awaitCopy("tiered", "compacted")
	target := t.TempDir()
	if got := s.backUp(target).StorageFormat; got != format {
		t.Errorf("the backup has the storage format %d, want %d", got, format)
	}

	s.broker.Stop()
	s.start().run("upgrade", "--json")
	s.broker.Stop()

	must(t, os.RemoveAll(s.dir))
	traffic.expectAt(s.restore(target).startBinary(release), 10, 10)
	s.awaitCopy("tiered", "compacted")
}

// KORVET_TEST_REDIS_UPGRADES lists pairs of servers, OLDER:NEWER, of which the older cannot load the newer's snapshots.
func TestABackupNeedsARedisThatCanLoadIt(t *testing.T) {
	pairs := strings.Fields(os.Getenv("KORVET_TEST_REDIS_UPGRADES"))
	if len(pairs) == 0 {
		t.Skip("runs in scripts/test.sh newer-redis")
	}

	harness.Binary(t)
	for _, pair := range pairs {
		older, newer, _ := strings.Cut(pair, ":")
		t.Setenv("PATH", filepath.Dir(older))
		s, traffic := filledSite(t)
		target := t.TempDir()
		s.redis("BGREWRITEAOF")
		s.backUp(target)
		traffic.expectAt(newSite(t).restore(target).start(), 10, 10)

		t.Setenv("PATH", filepath.Dir(newer))
		upgraded := newSite(t).restore(target).start()
		traffic.expectAt(upgraded, 10, 10)
		upgraded.redis("BGREWRITEAOF")
		upgraded.backUp(target, "--take-over")

		t.Setenv("PATH", filepath.Dir(older))
		newSite(t).expectFailure("cannot load the snapshot: install", "backup", "restore", target)
	}
}
