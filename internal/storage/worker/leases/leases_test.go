package leases

import (
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const leaseKey = "korvet:storage:worker"

type fixture struct {
	testing.TB
	*redistest.Server
	store Store
}

func newFixture(t testing.TB) *fixture {
	t.Helper()
	server := redistest.Start(t)
	parsed, err := redisconn.ParseURI(server.URI())
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 1, 1, 5*time.Second
	client := redisio.Open(o, slog.New(slog.DiscardHandler))
	t.Cleanup(client.Close)
	return &fixture{TB: t, Server: server, store: Store{Client: client}}
}

func (b *fixture) lease(owner string, length, held int64) (int64, error) {
	b.Helper()
	return onlyBucket(b.store.Lease(b.Context(),
		Request{Key: leaseKey, Owner: owner, LengthMs: length, Held: []int64{held}}))
}

func onlyBucket(fences []int64, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return fences[0], nil
}

func (b *fixture) mustLease(owner string, length, held int64) int64 {
	b.Helper()
	fence, err := b.lease(owner, length, held)
	if err != nil {
		b.Fatalf("lease of %s: %v", owner, err)
	}
	return fence
}

func TestLeaseIsExclusiveUntilReleased(t *testing.T) {
	b := newFixture(t)
	first := b.mustLease("a", 60_000, 0)
	if _, err := b.lease("b", 60_000, 0); heldBy(err) != "a" {
		t.Errorf("b got %v, want the lease held by a", err)
	}
	if got := b.mustLease("a", 60_000, first); got != first {
		t.Errorf("renewed with fence %d, want %d", got, first)
	}
	if got := b.mustLease("a", 0, first); got != 0 {
		t.Errorf("fence %d after giving it back", got)
	}
	if second := b.mustLease("b", 60_000, 0); second <= first {
		t.Errorf("fence %d after %d", second, first)
	}
}

func heldBy(err error) string {
	if held, ok := errors.AsType[*redisstream.HeldError](err); ok {
		return held.Owner
	}
	return ""
}

func TestExpiredLeaseIsTakenAndHolderGetsErrLost(t *testing.T) {
	b := newFixture(t)
	first := b.mustLease("a", 60_000, 0)
	b.Do("HSET", leaseKey, "until", "1")
	second := b.mustLease("b", 60_000, 0)
	if _, err := b.lease("a", 60_000, first); !errors.Is(err, ErrLost) {
		t.Errorf("a renewed b's lease: %v", err)
	}
	if _, err := b.lease("a", 0, first); !errors.Is(err, ErrLost) || b.mustLease("b", 60_000, second) != second {
		t.Errorf("a released b's lease: %v", err)
	}
}

// After a failover to a replica whose clock is behind, a dead process's lease must not be extended by the difference.
func TestLeaseExpiresWithinItsLengthAfterClockGoesBack(t *testing.T) {
	b := newFixture(t)
	first := b.mustLease("a", 50, 0)
	b.Do("HSET", leaseKey, "until", "99999999999999", "w:a", "99999999999999 50 ")
	_, err := b.lease("b", 60_000, 0)
	held, ok := errors.AsType[*redisstream.HeldError](err)
	if !ok || held.Expiry != held.Now+50 {
		t.Fatalf("b got %v", err)
	}
	redistest.Eventually(t, "the lease to run out", func() bool {
		second, err := b.lease("b", 60_000, 0)
		return err == nil && second > first
	})
}

func TestLeaseOfADeadProcessIsNotWaitedFor(t *testing.T) {
	b := newFixture(t)
	first := b.mustLease("a", 60_000, 0)
	gone := func(owner string) bool { return owner == "a" }
	second, err := onlyBucket(b.store.Lease(t.Context(),
		Request{Key: leaseKey, Owner: "b", LengthMs: 60_000, Held: []int64{0}, Gone: gone}))
	if err != nil || second <= first {
		t.Errorf("fence %d after %d, %v", second, first, err)
	}
}

func TestLeaseTakenOverFromDeadProcessIsRespected(t *testing.T) {
	b := newFixture(t)
	b.mustLease("a", 60_000, 0)
	gone := func(owner string) bool {
		// c takes the lease between b's two script calls.
		b.Do("HSET", leaseKey, "w:c", b.Text("HGET", leaseKey, "w:a"), "b:0", "9000000000000 c")
		return owner == "a"
	}
	_, err := onlyBucket(b.store.Lease(t.Context(),
		Request{Key: leaseKey, Owner: "b", LengthMs: 60_000, Held: []int64{0}, Gone: gone}))
	if heldBy(err) != "c" {
		t.Errorf("b got %v, want the lease held by c", err)
	}
}

func TestFencingNumbersRiseAfterRedisLosesThem(t *testing.T) {
	b := newFixture(t)
	first := b.mustLease("a", 60_000, 0)
	b.Do("DEL", leaseKey)
	if second := b.mustLease("b", 60_000, 0); second < first {
		t.Errorf("fence %d after %d", second, first)
	}
	b.Do("HSET", leaseKey, "fence", "99999999999999", "until", "1") // written while the clock was ahead
	if got := b.mustLease("c", 60_000, 0); got != 100_000_000_000_000 {
		t.Errorf("fence %d, want one more", got)
	}
}

func TestLeaseWorksWithRedisFull(t *testing.T) {
	b := newFixture(t)
	b.Do("CONFIG", "SET", "maxmemory", "1")
	first := b.mustLease("a", 60_000, 0)
	b.mustLease("a", 60_000, first)
	b.mustLease("a", 0, first)
	if second := b.mustLease("b", 60_000, 0); second <= first {
		t.Errorf("fence %d after %d", second, first)
	}
}

// The standby hash may be on a shard whose clock is ahead.
func TestFencingNumbersRiseAboveThoseFromAnotherHash(t *testing.T) {
	b := newFixture(t)
	const ahead = 99_999_999_999_999
	q := Request{Key: leaseKey, Owner: "a", LengthMs: 60_000, Held: []int64{0}, Highest: ahead}
	if fence, err := onlyBucket(b.store.Lease(b.Context(), q)); fence != ahead+1 {
		t.Errorf("fence %d, error %v", fence, err)
	}
}

func TestRestoredLeaseGivesHigherFences(t *testing.T) {
	b := newFixture(t)
	seen := time.Now().UnixMilli() + 3_600_000 // by a clock that was an hour ahead
	for _, fence := range []int64{seen, 5} {
		if err := b.store.RestoreLease(t.Context(), "korvet:storage:worker", fence); err != nil {
			t.Fatal(err)
		}
	}
	got, err := b.lease("1/a", 1000, 0)
	if err != nil || got != seen+1 {
		t.Errorf("fence %s, %v; want %d", strconv.FormatInt(got, 10), err, seen+1)
	}
}
