package partition_test

import (
	"log/slog"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// A primary that is demoted to a replica keeps its connections open and serves reads.
func TestBrokerDisconnectsFromADemotedPrimary(t *testing.T) {
	for name, refused := range map[string]func(old partition.Ref) partition.Ref{
		"append": func(old partition.Ref) partition.Ref { return old },
		"fence":  func(partition.Ref) partition.Ref { return newRef("new") },
	} {
		old, promoted := redistest.Start(t), (*redistest.Server)(nil)
		promoted = old.Replica()
		a := redistest.StartProxy(t, old)
		parsed, err := redisconn.ParseURI(a.URI())
		if err != nil {
			t.Fatal(err)
		}
		o := redisio.Options{Options: parsed}
		given := options(t, old)
		o.WriteConnections, o.ReadConnections, o.DialTimeout, o.Breaker = 1, 1, given.DialTimeout, true
		f := newBrokerOn(t, redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler))), "1/a",
			func(s *partition.Settings) {
				s.Lease = time.Hour // otherwise its expiry would cause a fence, which also disconnects
			}, partition.Dependencies{})
		ref := newRef("t")
		f.mustAppend(ref, "a")
		redistest.Eventually(t, "the replica to have the record", func() bool {
			m := promoted.Do("XLEN", "korvet:storage:local:t:0")
			n, err := m.AsInt64()
			return err == nil && n == 1
		})
		promoted.Do("REPLICAOF", "NO", "ONE")
		old.Do("REPLICAOF", "127.0.0.1", strconv.Itoa(promoted.Port))
		a.Point(promoted)
		f.produceUntil(refused(ref), func() *batch.Batch { return makeBatch(t, -1, -1, -1, 1000, "b") })
		f.produceUntil(ref, func() *batch.Batch { return makeBatch(t, -1, -1, -1, 1000, "c") })
		if got := f.readAll(ref, 0, 1000); len(got) < 2 || got[0] != "0=a" || got[len(got)-1] == "0=a" {
			t.Errorf("%s: the log is %v", name, got)
		}
	}
}
