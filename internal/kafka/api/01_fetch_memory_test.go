package api

import (
	"strings"
	"testing"
)

// withFetchMemory returns a broker with 8 MiB of fetch memory and a 900 kB batch in each partition of t3.
func withFetchMemory(t *testing.T) *broker {
	b := newBroker(t, func(s *Settings) { s.FetchMemoryBytes = 8 << 20 })
	value := strings.Repeat("x", 900_000)
	b.mustProduce("t3", valuesOf(value), valuesOf(value), valuesOf(value))
	return b
}

func TestFetchResponseIsShorterUnderMemoryPressure(t *testing.T) {
	b := withFetchMemory(t)
	req := fetchOf("t3", 0, 0, 0)
	req.MaxBytes = 50 << 20
	others, _ := b.api.FetchMemory().TryAcquire(5<<20, false)
	if got := summary(b.fetch(req, 12)); got != "0:[0-0] 1: 2:" {
		t.Errorf("under pressure: %s", got)
	}
	others.Release()
	b.awaitThat("all memory to be returned", func() bool { return b.api.FetchMemory().Used() == 0 })
	if got := summary(b.fetch(req, 12)); got != "0:[0-0] 1:[0-0] 2:[0-0]" {
		t.Errorf("without pressure: %s", got)
	}
}

func TestFetchWaitsForTheMemoryOfItsFirstBatch(t *testing.T) {
	b := withFetchMemory(t)
	others, _ := b.api.FetchMemory().TryAcquire(8<<20, false)
	req := fetchOf("t3", 0)
	got := b.startRequest(req, 12)
	b.awaitThat("the fetch to wait", b.api.FetchMemory().Contended)
	others.Release()
	if a := b.await(got); len(a.body) < 900_000 {
		t.Errorf("response of %d bytes, %v", len(a.body), a.err)
	}
}

func TestFetchWithoutMemoryReportsTheHighWatermark(t *testing.T) {
	b := withFetchMemory(t)
	b.api.FetchMemory().TryAcquire(8<<20, false)
	b.drain()
	resp := b.fetch(fetchOf("t3", 0), 12)
	if high := resp.Topics[0].Partitions[0].HighWatermark; summary(resp) != "0:" || high != 1 {
		t.Errorf("%s, high watermark %d", summary(resp), high)
	}
}

func TestFetchDoesNotHoldScarceMemoryForMinBytes(t *testing.T) {
	b := withFetchMemory(t)
	b.api.FetchMemory().TryAcquire(5<<20, false)
	req := fetchOf("t3", 0)
	req.MinBytes, req.MaxWaitMillis = 1<<20, 3_600_000
	if got := summary(b.fetch(req, 12)); got != "0:[0-0]" {
		t.Error(got)
	}
}
