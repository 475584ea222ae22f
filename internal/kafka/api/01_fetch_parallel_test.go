package api

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// storedLogs are logs in which the partitions of a bit mask are not in memory.
type storedLogs struct {
	*fakeLogs
	stored     int
	beforeRead func()
}

func (l *storedLogs) InMemory(p partition.Ref, _ int64) bool { return l.stored>>p.Partition&1 == 0 }

func (l *storedLogs) ReadPinned(
	ctx context.Context, p partition.Ref, req partition.ReadRequest,
) (partition.PinnedResult, error) {
	l.beforeRead()
	return l.fakeLogs.ReadPinned(ctx, p, req)
}

func TestFetchOverlapsStorageReads(t *testing.T) {
	b := newBroker(t, nil)
	b.mustProduce("t3", valuesOf("a"), valuesOf("b"), valuesOf("c"))
	var started sync.WaitGroup
	started.Add(3)
	b.api.handlers.fetch.logs = &storedLogs{b.logs, 0b111, func() { started.Done(); started.Wait() }}
	req := fetchOf("t3", 0, 0, 0)
	req.MaxBytes = 50 << 20
	if got := summary(b.fetch(req, 12)); got != "0:[0-0] 1:[0-0] 2:[0-0]" {
		t.Errorf("got %s", got)
	}
}

func TestOverlappingReadsKeepTheFetchLimits(t *testing.T) {
	b, random := newBroker(t, nil), rand.New(rand.NewPCG(1, 1))
	some := func() []byte { return valuesOf(strings.Repeat("x", random.IntN(60_000))) }
	for range 3 {
		b.mustProduce("t3", some(), some(), some())
	}
	describe := func(resp *kmsg.FetchResponse) (first string, total, partitions int) {
		for _, p := range resp.Topics[0].Partitions {
			if n := len(p.RecordBatches); n > 0 {
				first, total, partitions = cmp.Or(first, fmt.Sprint(p.Partition, n)), total+n, partitions+1
			}
		}
		return first, total, partitions
	}
	for round := range 500 {
		req := fetchOf("t3", random.Int64N(5), random.Int64N(4), random.Int64N(4))
		req.MaxBytes = random.Int32N(250_000)
		for i := range req.Topics[0].Partitions {
			req.Topics[0].Partitions[i].PartitionMaxBytes = random.Int32N(120_000)
		}
		b.api.handlers.fetch.logs = b.logs
		want, _, _ := describe(b.fetch(req, 12))
		b.api.handlers.fetch.logs = &storedLogs{b.logs, random.IntN(8), func() {}}
		first, total, partitions := describe(b.fetch(req, 12))
		if first != want || partitions > 1 && total > int(req.MaxBytes) {
			t.Fatalf("round %d: first partition and bytes %q, want %q; %d bytes with max_bytes %d",
				round, first, want, total, req.MaxBytes)
		}
	}
}
