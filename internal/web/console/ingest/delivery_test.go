package ingest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// events returns a body, and its records as a fakeCluster stores them with the key field id.
func events(n int) (body string, records []string) {
	var lines []string
	for i := range n {
		lines = append(lines, fmt.Sprintf(`{"id":%d}`, i))
		records = append(records, fmt.Sprintf("%d=%s", i, lines[i]))
	}
	return strings.Join(lines, "\n"), records
}

func incompleteOf(t *testing.T, err error) *Incomplete {
	t.Helper()
	incomplete, ok := errors.AsType[*Incomplete](err)
	if !ok {
		t.Fatalf("got %v, want an *Incomplete", err)
	}
	return incomplete
}

func TestOffsetsNameEveryRecordOfManyBatches(t *testing.T) {
	c := newFakeCluster(5, 300)
	w := NewWriter(plenty)
	body, want := events(500)
	for range 2 {
		if got := c.at(mustWrite(t, w, c.request(body, "id")).Offsets); !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	}
	if c.stored() != 1000 || c.batches < 50 || c.producers != 1 {
		t.Errorf("%d records in %d batches of %d producers", c.stored(), c.batches, c.producers)
	}
}

func TestRequestsWithoutKeysTakeTurnsAmongThePartitions(t *testing.T) {
	c := newFakeCluster(3, 1<<20)
	w := NewWriter(plenty)
	body, _ := events(10)
	for range 3 {
		if runs := mustWrite(t, w, c.request(body)).Offsets; len(runs) != 1 || runs[0].Offset != 0 || runs[0].Count != 10 {
			t.Errorf("got %+v, want all records in an empty partition", runs)
		}
	}
}

func TestALostResponseDuplicatesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(1, 300)
		responses := 0
		c.losesResponse = func() bool {
			responses++
			return responses%2 == 1
		}

		body, want := events(100)
		result := mustWrite(t, NewWriter(plenty), c.request(body, "id"))
		if !slices.Equal(c.logs[0], want) || !slices.Equal(c.at(result.Offsets), want) {
			t.Errorf("stored %q", c.logs[0])
		}
	})
}

func TestAForgottenProducerIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(2, 1<<20)
		w := NewWriter(plenty)
		body, want := events(10)
		mustWrite(t, w, c.request(body, "id"))
		delete(c.last, [2]int64{1, 1})

		result := mustWrite(t, w, c.request(body, "id"))
		if !slices.Equal(c.at(result.Offsets), want) || c.stored() != 20 || c.producers != 2 {
			t.Errorf("%d records of %d producers", c.stored(), c.producers)
		}
	})
}

func TestAFailureSaysWhatBecameOfEachRecord(t *testing.T) {
	// Java's partitioner sends the key a to partition 0, which is local, and d to partition 1.
	const body = `{"id":"a"} {"id":"d"} {"id":"d"} {"id":"a"}`
	ofLocal := []Run{{Record: 1, Count: 1}, {Record: 4, Count: 1, Offset: 1}}
	ofRemote := []Run{{Record: 2, Count: 2, Partition: 1}}
	full := partition.ErrFull.Error()

	for name, c := range map[string]struct {
		partition int32
		code      *kerr.Error
		message   string
		want      Progress
		summary   string
	}{
		"invalid":     {1, kerr.InvalidRecord, "", Progress{ofLocal, []Span{}}, "written: 2, in doubt: 0, not written: 2"},
		"timeout":     {0, kerr.RequestTimedOut, "", Progress{ofRemote, []Span{{1, 1}, {4, 1}}}, "in doubt: 2, not written: 0"},
		"full":        {0, kerr.KafkaStorageError, full, Progress{ofRemote, []Span{}}, "it is full"},
		"remote full": {1, kerr.KafkaStorageError, full, Progress{ofLocal, []Span{{2, 2}}}, "in doubt: 2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newFakeCluster(2, 1<<20)
			cluster.refuse = func(p int32) (*kerr.Error, string) {
				if p != c.partition {
					return nil, ""
				}
				return c.code, c.message
			}

			_, err := NewWriter(plenty).Write(t.Context(), cluster.request(body, "id"))
			got := incompleteOf(t, err).Progress
			if !reflect.DeepEqual(got, c.want) || !errors.Is(err, c.code) || !strings.Contains(err.Error(), c.summary) {
				t.Errorf("%s: %v: %+v", name, err, got)
			}
		})
	}
}

func TestAProducerWithABatchInDoubtIsNotUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(1, 300)
		w := NewWriter(plenty)
		c.losesResponse = func() bool { return c.batches > 1 }
		body, want := events(100)
		_, err := w.Write(t.Context(), c.request(body, "id"))

		progress := incompleteOf(t, err).Progress
		written := progress.Written[0].Count
		if doubt := (Span{written + 1, c.stored() - written}); !slices.Equal(progress.InDoubt, []Span{doubt}) {
			t.Errorf("got %+v, want only %+v in doubt", progress, doubt)
		}

		c.losesResponse = nil
		if got := c.at(mustWrite(t, w, c.request(body, "id")).Offsets); !slices.Equal(got, want) {
			t.Errorf("the next request has stored %q", got)
		}
	})
}

func TestAThrottleHoldsBackOnlyItsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(1, 1000)
		w := NewWriter(plenty)
		c.throttleMs = 3000
		mustWrite(t, w, c.request("{}"))
		c.throttleMs = 0

		_, err := w.Write(t.Context(), c.request("{}"))
		if refusal, ok := errors.AsType[*Refusal](err); !ok || refusal.Reason != Busy || refusal.RetryAfter != 3*time.Second {
			t.Errorf("got %v", err)
		}
		other := c.request("{}")
		other.User = "bob"
		mustWrite(t, w, other)

		began := time.Now()
		time.Sleep(2500 * time.Millisecond)
		mustWrite(t, w, c.request("{}"))
		if waited := time.Since(began); waited != 3*time.Second || c.stored() != 3 {
			t.Errorf("%d records after %v on the test's clock", c.stored(), waited)
		}
	})
}

func TestOnlyOneRequestExceedsTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		isBusy := func(err error) bool {
			refusal, ok := errors.AsType[*Refusal](err)
			return ok && refusal.Reason == Busy
		}
		m := newMemory(2 * requestBytes)
		first, _ := m.admit(ctx)
		second, _ := m.admit(ctx)
		if _, err := m.admit(ctx); !isBusy(err) {
			t.Errorf("a third request: %v", err)
		}

		if err := first.cover(ctx, plenty); err != nil {
			t.Errorf("the first to grow: %v", err)
		}
		if err := second.cover(ctx, plenty); !isBusy(err) {
			t.Errorf("the second to grow: %v", err)
		}

		go first.release()
		if err := second.cover(ctx, plenty); err != nil {
			t.Errorf("after the first has ended: %v", err)
		}
		second.release()
		if !m.shared.TryAcquire(2*requestBytes) || !m.overdraft.TryAcquire(1) {
			t.Error("memory is still held")
		}
	})
}
