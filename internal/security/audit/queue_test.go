package audit_test

import (
	"errors"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

func command(n int) audit.Entry {
	e := deletion(strconv.Itoa(n))
	e.Kind = audit.Command
	e.ID = "id" + e.Object
	e.Time = time.Unix(int64(n), 0)
	return e
}

func TestQueuedEntriesAreLoggedOnceInOrderEvenIfRedisIsFull(t *testing.T) {
	redis := redistest.Start(t)
	queue := audit.Queue{Redis: redis.Client(), Namespace: "korvet"}
	check(t, queue.Add(t.Context(), command(2)))
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	for _, n := range []int{3, 1, 3} {
		check(t, queue.Add(t.Context(), command(n)))
	}

	path := filepath.Join(t.TempDir(), "audit.log")
	log := open(t, path).Log
	check(t, queue.Drain(t.Context(), log))
	check(t, queue.Drain(t.Context(), log))
	expectObjects(t, path, "1", "2", "3")
	if keys := redis.Text("DBSIZE"); keys != "0" {
		t.Errorf("%s keys are left", keys)
	}
}

func TestFullQueueAndUnreadableEntriesAreReported(t *testing.T) {
	redis := redistest.Start(t)
	queue := audit.Queue{Redis: redis.Client(), Namespace: "korvet"}
	redis.Do("HSET", metadata.AuditKey("korvet"), "damaged", "{")
	for n := range 999 {
		check(t, queue.Add(t.Context(), command(n)))
	}
	if err := queue.Add(t.Context(), command(999)); !errors.Is(err, audit.ErrQueueFull) {
		t.Fatalf("got %v", err)
	}

	path := filepath.Join(t.TempDir(), "audit.log")
	check(t, queue.Drain(t.Context(), open(t, path).Log))
	entries := audittest.Read(t, path)
	if len(entries) != 1001 || entries[0].Kind != audit.Gap || entries[0].ID != "damaged" || entries[1000].Kind != audit.Gap {
		t.Errorf("%d entries, from %v to %v", len(entries), entries[0], entries[len(entries)-1])
	}
}

func TestQueueDoesNotKeepABrokerFromClaimingTheNamespace(t *testing.T) {
	redis := redistest.Start(t)
	check(t, audit.Queue{Redis: redis.Client(), Namespace: "korvet"}.Add(t.Context(), command(1)))
	_, err := metadata.Claim(t.Context(), redis.Client(), "korvet", "cluster", "test")
	check(t, err)
}
