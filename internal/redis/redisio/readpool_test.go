package redisio

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

func TestAReadCancelledDuringItsHandshakeDoesNotBlameRedis(t *testing.T) {
	type readKey struct{} // tells the read's dial from those in the background
	ctx, cancel := context.WithCancel(context.WithValue(t.Context(), readKey{}, true))
	defer cancel()

	s := redistest.Start(t)
	o := testOptions(t, s)
	o.Dial = func(ctx context.Context) (net.Conn, error) {
		if ctx.Value(readKey{}) != nil {
			cancel()
		}
		return net.Dial("tcp", s.Addr())
	}
	client := Open(o, slog.New(slog.DiscardHandler))
	t.Cleanup(client.Close)

	err := client.Read(ctx, FetchPool, "s", resp.AppendCommand(nil, "XLEN", "s"), func(*resp.Reader) error { return nil })
	if !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnavailable) {
		t.Errorf("got %v, want only the cancellation", err)
	}
}
