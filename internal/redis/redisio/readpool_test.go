package redisio

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"testing"
	"time"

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

func TestASmallMachineScansANearServerOnOneConnection(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	n := openClient(t, redistest.Start(t)).nodeOf("k")

	for roundTrip, want := range map[time.Duration]int{100 * time.Microsecond: 1, time.Millisecond: scanConnections} {
		n.distance.shortest.Store(int64(roundTrip))
		if got := cap(n.pool(ScanPool).slots); got != want {
			t.Errorf("%d concurrent scans with a round trip of %v, want %d", got, roundTrip, want)
		}
	}
}
