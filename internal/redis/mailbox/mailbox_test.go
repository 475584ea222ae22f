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
			sent <- box.send(t.Context(), 2, message[string, int]{Request: &large})
		}
	}()
	redistest.Eventually(t, "a third attempt", func() bool {
		calls := 0
		_, stats, _ := strings.Cut(redis.Text("INFO", "commandstats"), "cmdstat_llen:")
		_, _ = fmt.Sscanf(stats, "calls=%d", &calls)
		return calls >= 3
	})
	if err := box.send(t.Context(), 2, message[string, int]{}); err != nil || redis.Text("LLEN", "box:2") != "3" {
		t.Errorf("%s messages, want two large ones and a small one; error %v", redis.Text("LLEN", "box:2"), err)
	}
	redis.Do("DEL", "box:2")
	if err := errors.Join(<-sent, <-sent, <-sent); err != nil || redis.Text("LLEN", "box:2") != "1" {
		t.Errorf("the third large message was not delivered: %v", err)
	}
}
