package redisstream

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestStreamsAreEstimatedWithoutTheMemoryCommand(t *testing.T) {
	for name, sizes := range map[string][]int{
		"small": repeat(20, 5000), "medium": repeat(300, 5000), "large": repeat(100_000, 30),
		"small, then large": slices.Concat(repeat(5, 5000), repeat(200_000, 40)),
	} {
		b := newFixture(t, "--rename-command", "MEMORY", "HIDDEN")
		b.appendSizes(sizes)
		reply := b.Do("HIDDEN", "USAGE", b.keys.Stream, "SAMPLES", "0")
		exact, _ := reply.AsInt64()
		got, err := b.localStore.MemoryUsage(t.Context(), []string{b.keys.Stream, "absent"}, 0)
		if err != nil || got[0] < exact*2/3 || got[0] > exact*3/2 || got[1] != 0 {
			t.Fatalf("%s: estimated %v of %d bytes: %v", name, got, exact, err)
		}
		w, err := redisio.Await(t.Context(), func(done func(OpenSegmentSize, error)) {
			MeasureOpenSegment(b.conn, b.keys, done)
		})
		if err != nil || w.Bytes != got[0] {
			t.Errorf("%s: the owner estimated %+v, the worker %d: %v", name, w, got[0], err)
		}
	}
}

func TestSegmentsAreRolledAndTrimmedWithoutTheMemoryCommand(t *testing.T) {
	b, _, ms := filled(t, 1000, "--rename-command", "MEMORY", "")
	claim := Claim{TopicID: incarnationOne, Fence: 1}
	sealed, _, err := b.localStore.Roll(t.Context(), b.keys, claim, 0)
	if err == nil {
		_, err = b.localStore.RaiseStart(t.Context(), b.keys, claim, 900)
	}
	if err == nil {
		_, _, err = b.localStore.TrimHead(t.Context(), b.keys, claim, TrimRequest{Start: 900, Keep: ID{ms, 900}})
	}
	if err != nil {
		t.Fatal(err)
	}
	if left := b.readStatus().Segments[0]; left.Base != 900 || left.Bytes < sealed.Bytes/12 ||
		left.Bytes > sealed.Bytes/8 {
		t.Errorf("%+v is left of %+v", left, sealed)
	}
}

func TestReplicasConfirmWithoutAReplicationID(t *testing.T) {
	t.Parallel()
	s, log := redistest.Start(t), slog.New(slog.DiscardHandler)
	s.Replica()
	parsed, err := redisconn.ParseURI(redistest.StartProxy(t, s, "master_replid").URI())
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 2, 2, 30*time.Second
	o.Durability = oneReplica
	b := &fixture{TB: t, Server: s, localStore: NewStore(redisio.Open(o, log)), keys: NewKeys("korvet", "t", 0)}
	defer b.localStore.Close()
	r := redisio.NewReplicas(b.localStore.Client)
	defer r.Close()
	id := b.acquire().Identity()
	if !id.Hidden() {
		t.Fatalf("identity %v is not hidden", id)
	}
	confirmed(t, r, id)
}

func TestPartitionsWithLargeEntriesAreReadUnderAnOutputBufferLimit(t *testing.T) {
	b := newFixture(t, "--client-output-buffer-limit", "normal", "4mb", "0", "0")
	b.appendSizes(repeat(500_000, 2))
	all, err := b.localStore.ReadStatuses(t.Context(), slices.Repeat([]Keys{b.keys}, 20))
	if err != nil || len(all) != 20 || all[19].Length != 2 {
		t.Errorf("%d partitions: %v", len(all), err)
	}
}
