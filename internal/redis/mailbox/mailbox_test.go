package mailbox

import (
	"context"
	"log/slog"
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
