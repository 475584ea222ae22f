package mailbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestLostRequestIsSentAgain(t *testing.T) {
	redis := redistest.Start(t)
	log := slog.New(slog.DiscardHandler)
	caller, callee := New[int, int](redis.Client(), "box:", 1, log), New[int, int](redis.Client(), "box:", 2, log)
	double := func(_ context.Context, n int) int { return 2 * n }
	go caller.Serve(t.Context(), double)
	go func() {
		redis.Text("BLPOP", "box:2", "0") // as a failover loses it
		callee.Serve(t.Context(), double)
	}()
	if got, err := caller.Call(t.Context(), 2, 30*time.Second, 21); got != 42 || err != nil {
		t.Errorf("got %d, %v", got, err)
	}
}

func TestRequestIsNotHandledAgainWhileItIsBeingHandled(t *testing.T) {
	redis := redistest.Start(t)
	box := New[int, int](redis.Client(), "box:", 1, slog.New(slog.DiscardHandler))
	const slow, last = `{"call":"a","from":2,"timeout":60000000000,"request":1}`, `{"call":"b","from":2,"request":10}`
	redis.Do("RPUSH", "box:1", slow, slow, last)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var sum atomic.Int64
	box.Serve(ctx, func(ctx context.Context, n int) int {
		if sum.Add(int64(n)); n == 10 {
			stop()
		}
		<-ctx.Done()
		return n
	})
	if sum.Load() != 11 {
		t.Errorf("the handled requests add up to %d, want 11", sum.Load())
	}
}

func TestLargeMessagesWaitForTheMailboxToBeRead(t *testing.T) {
	redis := redistest.Start(t)
	box := New[string, int](redis.Client(), "box:", 1, slog.New(slog.DiscardHandler))
	large, sent := strings.Repeat("x", maxBytes/2), make(chan error, 3)
	go func() {
		for range cap(sent) {
			sent <- box.send(t.Context(), 2, message[int32, string, int]{Request: &large})
		}
	}()
	redistest.Eventually(t, "a third attempt", func() bool {
		calls := 0
		_, stats, _ := strings.Cut(redis.Text("INFO", "commandstats"), "cmdstat_llen:")
		_, _ = fmt.Sscanf(stats, "calls=%d", &calls)
		return calls >= 3
	})
	if err := box.send(t.Context(), 2, message[int32, string, int]{}); err != nil || redis.Text("LLEN", "box:2") != "3" {
		t.Errorf("%s messages, want two large ones and a small one; error %v", redis.Text("LLEN", "box:2"), err)
	}
	redis.Do("DEL", "box:2")
	if err := errors.Join(<-sent, <-sent, <-sent); err != nil || redis.Text("LLEN", "box:2") != "1" {
		t.Errorf("the third large message was not delivered: %v", err)
	}
}

func TestUnreadMessagesExpireWithoutATimeToLive(t *testing.T) {
	redis := redistest.Start(t)
	box := New[int, int](redis.Client(), "box:", 1, slog.New(slog.DiscardHandler))
	const old = `{"sent":1000,"call":"a","from":2,"request":1}`
	for _, key := range []string{"box:1", "box:2", "box:3"} {
		redis.Do("RPUSH", key, old, old)
	}
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	err := errors.Join(box.send(t.Context(), 2, message[int32, int, int]{}), Expire(t.Context(), redis.Client(), []string{"box:"}, []int32{2, 3}))
	if got := redis.Text("LLEN", "box:2") + redis.Text("PTTL", "box:2") + redis.Text("EXISTS", "box:3"); err != nil || got != "1-10" {
		t.Errorf("length and time to live of mailbox 2, existence of 3: %s; error %v", got, err)
	}
	go box.Serve(t.Context(), func(context.Context, int) int {
		t.Error("an expired request was handled")
		return 0
	})
	redistest.Eventually(t, "a blocked read", func() bool { return strings.Contains(redis.Text("INFO", "clients"), "blocked_clients:1") })
}

func TestNamedMailboxesWorkWithRedisFullAndAreExpiredByTheirSenders(t *testing.T) {
	redis := redistest.Start(t)
	log := slog.New(slog.DiscardHandler)
	caller := NewNamed[int, int](redis.Client(), "box:", "worker/a", log)
	callee := NewNamed[int, int](redis.Client(), "box:", "1/b", log)
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	double := func(_ context.Context, n int) int { return 2 * n }
	go caller.Serve(t.Context(), double)
	go callee.Serve(t.Context(), double)
	if got, err := caller.Call(t.Context(), "1/b", 30*time.Second, 21); got != 42 || err != nil {
		t.Errorf("got %d, %v", got, err)
	}
	if err := caller.send(t.Context(), "gone", message[string, int, int]{Request: new(1)}); err != nil {
		t.Fatal(err)
	}
	if ttl := redis.Text("PTTL", "box:gone"); ttl != "-1" {
		t.Errorf("the time to live is %s, so a full Redis could evict the mailbox", ttl)
	}
	redis.Do("CONFIG", "SET", "maxmemory", "0")
	redis.Do("LSET", "box:gone", "0", `{"sent":1}`)
	caller.expireWrittenBefore(t.Context(), time.Now().Add(time.Hour))
	if redis.Text("EXISTS", "box:gone") != "0" {
		t.Error("the mailbox of a worker that has ended remains")
	}
}
