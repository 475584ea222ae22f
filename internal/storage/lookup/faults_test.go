package lookup

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func TestRecordsThatMoveAfterTheRefreshAreNotTakenForAbsent(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1)[0]
		send(p, "a=1")
		r.copyAll(p)
		send(p, "a=2")

		open := r.view()
		p.Seal()
		r.expectOutdated(open, "a")

		sealed := r.view()
		r.copyAll(p)
		r.expectOutdated(sealed, "a")
		r.expect("a=2")
	})
}

func TestARecordThatCompactionRemovesAfterTheRefreshIsNotTakenForAbsent(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1, "remote.storage.enable=false")[0]
		send(p, "a=1")
		first := p.Status().Last
		send(p, "b=1")
		before := r.view()

		send(p, "a=2")
		second := p.Status().Last
		r.Do("XDEL", p.Keys.Stream, first.String())
		r.expectOutdated(before, "a")
		r.expect("a=2", "b=1")

		send(p, "a")
		tombstone := p.Status().Last
		send(p, "c=1")
		r.expect("a")
		r.Do("XDEL", p.Keys.Stream, second.String(), tombstone.String())
		r.expect("a", "b=1", "c=1")
	})
}

// beforePage runs a function once, before the next read of entries.
type beforePage struct {
	Redis
	do func()
}

func (b *beforePage) ReadPage(
	ctx context.Context, keys redisstream.Keys, sizes *redisstream.SizeCache, q redisstream.PageRequest,
	sink redisstream.EntrySink,
) (redisstream.Page, error) {
	if do := b.do; do != nil {
		b.do = nil
		do()
	}
	return b.Redis.ReadPage(ctx, keys, sizes, q, sink)
}

func TestARefreshFollowsWhatChangesWhileItReads(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		redis := &beforePage{Redis: r.LocalStore}
		r.finder.Redis = redis
		p := r.topic(1, "remote.storage.enable=false")[0]

		send(p, "a=1")
		first := p.Status().Last
		redis.do = func() {
			send(p, "a=2")
			r.Do("XDEL", p.Keys.Stream, first.String())
		}
		r.expect("a=2")

		send(p, "a=3")
		redis.do = func() {
			p.Seal()
			send(p, "b=1")
		}
		r.expect("a=3")
	})
}

func TestAFailingStoreGivesAnErrorAndNoOldValue(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1)[0]
		send(p, "a=0")
		r.copyAll(p)
		r.expect("a=0")

		// Each round lets one more operation pass, until the look-up needs no more.
		for passing := 0; ; passing++ {
			want := fmt.Sprint(passing + 1)
			send(p, "a="+want)
			r.copyAll(p)

			r.store.Limit(passing, storetest.Before, func() {})
			records, err := r.find("a")
			r.store.Limit(-1, storetest.Before, func() {})
			if err == nil && (passing == 0 || records[0] == nil || string(records[0].Value) != want) {
				r.Fatalf("after %d operations: got %+v, want %s", passing, records[0], want)
			}
			r.expect("a=" + want)
			if err == nil {
				return
			}
		}
	})
}

func TestAStoreThatWentBackInTimeGivesAnError(t *testing.T) {
	r := newRig(t, 64<<20)
	p := r.topic(1)[0]
	send(p, "a=1")
	r.copyAll(p)
	_, old := r.Files(p)
	send(p, "a=2")
	r.copyAll(p)
	r.expect("a=2")

	_, newest := r.Files(p)
	folder := strings.TrimPrefix(newest.Location(), "file://") + "/metadata"
	for n := old.Version() + 1; n <= newest.Version(); n++ {
		if err := os.Remove(fmt.Sprintf("%s/v%d.metadata.json", folder, n)); err != nil {
			t.Fatal(err)
		}
	}
	r.expectRefusal("a", "offsets 1 to 1 are neither in the table nor in Redis")

	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	r.expectRefusal("a", "no such table")
}

func TestALogThatLostRecordsGivesAnErrorWhileTheyMayBeRestored(t *testing.T) {
	r := newRig(t, 64<<20)
	p := r.topic(1)[0]
	send(p, "a=1")
	kept := p.Status().Last
	send(p, "a=2")
	r.expect("a=2")

	r.Do("XDEL", p.Keys.Stream, p.Status().Last.String())
	r.Do("HSET", p.Keys.State("T"), "last", kept.String())
	r.expectRefusal("a", "Redis lost the records from offset 1 on")

	r.ahead.Store(int64(repairTime))
	r.expect("a=1")
}

func TestOffsetsThatWereReusedBelowTheTablesEndGiveAnError(t *testing.T) {
	r := newRig(t, 64<<20)
	p := r.topic(1)[0]
	r.Do("HSET", p.Keys.Epochs, "0", fmt.Sprint(uint64(redisstream.BeforeFirst)))
	send(p, "a=1", "a=2")
	r.copyAll(p)
	r.expect("a=2")

	r.Do("HSET", p.Keys.Epochs, "5", "0") // Epoch 5 follows offset 0.
	r.expectRefusal("a", "Redis lost records from offset 1 on")
}

func TestALookupWaitsForRecoveryAndReportsTheCause(t *testing.T) {
	r := newRig(t, 64<<20)
	send(r.topic(1)[0], "a=1")

	r.finder.LogsWhole = func(context.Context) bool { return false }
	r.expectRefusal("a", "is being checked for lost records")
	r.finder.LogsWhole = func(context.Context) bool { return true }

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	attempts := 0
	r.finder.Held = func(string) bool {
		if attempts++; attempts == 3 {
			cancel()
		}
		return true
	}
	_, err := r.finder.Find(ctx, topicName, asBytes([]string{"a"}))
	if err == nil || !strings.Contains(err.Error(), "Redis is being compared with the object store") {
		t.Fatalf("got %v", err)
	}
}

func TestTheIndexKeepsToItsMemory(t *testing.T) {
	const limit, keys = 40_000, 5000
	r := newRig(t, limit)
	r.finder.chunkRecords = 1000
	p := r.topic(1)[0]
	for from := 0; from < keys; from += 500 {
		var records []string
		for key := range 500 {
			records = append(records, fmt.Sprintf("k%d=%d", from+key, from))
		}
		send(p, records...)
		r.expect("k0=0", records[499], "absent")
	}
	if r.seen.bytes.Load() > limit || r.seen.scans.Load() == 0 || r.requests.Load() != 1 {
		t.Fatalf("%d bytes, %d scans and %d requests for a copy", r.seen.bytes.Load(), r.seen.scans.Load(), r.requests.Load())
	}

	// The table's rows need less memory than the tail did.
	r.copyAll(p)
	scans := r.seen.scans.Load()
	r.expect("k0=0", "k4999=4500", "absent")
	if bytes := r.seen.bytes.Load(); bytes < 4*keys || bytes > limit || r.seen.scans.Load() != scans {
		t.Fatalf("%d bytes, and %d more scans", bytes, r.seen.scans.Load()-scans)
	}

	// A refresh may still be ending when its look-up returns.
	r.finder.running.Wait()
	r.ahead.Store(int64(keepFor + time.Second))
	r.finder.forgetUnused()
	if bytes := r.seen.bytes.Load(); bytes != 0 {
		t.Fatalf("an unused index has %d bytes", bytes)
	}
}

func TestTheIndexShrinksWithCompactionInRedis(t *testing.T) {
	r := newRig(t, 64<<20)
	p := r.topic(1, "remote.storage.enable=false")[0]
	for n := range 200 {
		send(p, fmt.Sprint("a=", n))
		r.view()
	}
	before := r.seen.bytes.Load()

	r.Do("XTRIM", p.Keys.Stream, "MAXLEN", "1")
	r.Do("HSET", p.Keys.Segments, "clean", "200 1 1 1")
	r.expect("a=199")
	if after := r.seen.bytes.Load(); after > before/10 {
		t.Fatalf("the index has %d bytes, and had %d", after, before)
	}
}
