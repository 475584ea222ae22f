package partition_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// An error would make a producer without idempotence duplicate the first batch, or reorder the second.
func TestBatchesWaitThroughASlotMigration(t *testing.T) {
	t.Parallel()
	cluster := redistest.StartShards(t, redistest.Spec{Shards: 1})
	source, target := cluster.Servers()[0], cluster.AddShard()
	localStore := redisstream.NewStore(redisio.Open(redisio.Options{
		Options: redisconn.Options{
			Network: "tcp", Cluster: true, Seeds: []string{source.Addr()}, DialTimeout: 5 * time.Second,
		},
		WriteConnections: 1, ReadConnections: 1,
	}, slog.New(slog.DiscardHandler)))
	t.Cleanup(localStore.Close)
	replicas, observer, ref := &gate{connected: 1}, &countingObserver{}, newRef("t")
	f := newBroker(t, source, "1/a", func(s *partition.Settings) { s.ProduceTimeout = time.Minute },
		partition.Dependencies{LocalStore: localStore, Replicas: replicas, Observer: observer})
	stored := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "a"), both)
	redistest.Eventually(t, "the replicas to be asked", func() bool { return replicas.waiting() == 1 })

	stream := redisstream.StreamKey("korvet", "t", 0)
	migration := cluster.BeginMigration(stream, target)
	migration.MoveKey(stream)
	queued := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "b"), both)
	redistest.Eventually(t, "a refused fence", func() bool { return observer.fencesOf("failed") > 0 })
	migration.Finish()
	replicas.open(ok)
	if a, b := <-stored, <-queued; a.err != nil || b.err != nil {
		t.Errorf("errors %v and %v", a.err, b.err)
	}
	if got := f.readAll(ref, 0, 1000); !same(got, dense(0, "a", "b")) {
		t.Errorf("the log is %v", got)
	}
}
