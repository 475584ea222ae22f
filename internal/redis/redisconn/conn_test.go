package redisconn

import (
	"context"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestACancelledDialLeavesTheServerReachable(t *testing.T) {
	e := open(t, redistest.Start(t).URI())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, err := e.Dial(ctx)
	if err == nil || e.unreachable() {
		t.Errorf("error %v, unreachable %v", err, e.unreachable())
	}
}
