package copying_test

import (
	"fmt"
	"maps"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

var (
	keysBefore = map[string]int64{"a": 0, "b": 1, "c": 2, "d": 3, "E": 5}
	keysAfter  = map[string]int64{"a": 8, "B": 7, "c": 2, "d": 3, "e": 9}
)

const firstKeys, laterKeys = "abcdeE", "aBae"

func TestCompactedCopiesAreAtomicAtEveryStoreOperation(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	c := tiertest.New(t)
	for _, how := range []storetest.How{storetest.Before, storetest.After} {
		tiertest.AtEach(t, "operations of the store", 4, 15, func(n int) bool {
			c.Topics.List = nil
			p := c.Tiered(fmt.Sprint("t", how, "-", n), map[string]string{"cleanup.policy": "compact"})
			tiertest.WriteKeys(p, firstKeys)
			c.NewCrashingWorker(tiertest.Never, tiertest.Never, how).RunTicks(c, 1)
			tiertest.WriteKeys(p, laterKeys)
			died := c.NewCrashingWorker(tiertest.Never, n, how).RunTicks(c, 1)
			if got := c.LiveKeys(p); !maps.Equal(got, keysBefore) && !maps.Equal(got, keysAfter) {
				t.Fatalf("after a crash at operation %d: %v", n, got)
			}
			c.NewCrashingWorker(tiertest.Never, tiertest.Never, how).RunTicks(c, 2)
			if got := c.LiveKeys(p); !maps.Equal(got, keysAfter) {
				t.Fatalf("recovered from operation %d: %v\n%s", n, got, c.Logged)
			}
			p.ExpectOffsets(0, p.Next, p.Next)
			return died
		})
	}
}

func TestADivergedCompactedTableGetsItsSupersededRowsBack(t *testing.T) {
	c := tiertest.New(t)
	p := c.Tiered("t", map[string]string{"cleanup.policy": "compact", "local.retention.ms": workertest.Hours(1)})
	c.Do("HSET", p.Keys.Epochs, "0", "18446744073709551615")
	tiertest.WriteKeys(p, firstKeys)
	c.Tick()
	tiertest.WriteKeys(p, laterKeys)
	c.Tick()
	if got := c.LiveKeys(p); !maps.Equal(got, keysAfter) || !p.Status().CompactedTier {
		t.Fatalf("copied: %v, marked: %t", got, p.Status().CompactedTier)
	}
	// Redis loses the second segment, and a new leader reuses its offsets.
	c.Do("DEL", p.Keys.Segment(1), p.Keys.Stream)
	c.Do("HDEL", p.Keys.Segments, "s:1")
	c.Do("HSET", p.Keys.Segments, "open", "1", "sealed", "5", "tiered", "6")
	c.Do("HSET", p.Keys.Epochs, "1", "5")
	p.Next = 6
	tiertest.WriteKeys(p, "c")
	c.Storage.Copier = c.Copier(c.LocalStore)
	c.Tick()
	want := map[string]int64{"a": 0, "b": 1, "c": 6, "d": 3, "E": 5}
	if got := c.LiveKeys(p); !maps.Equal(got, want) {
		t.Errorf("after the rewind: %v, want %v\n%s", got, want, c.Logged)
	}
}
