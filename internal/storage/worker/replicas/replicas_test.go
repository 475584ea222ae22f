package replicas

import (
	"context"
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// fakeConfirmer records the requested min.insync.replicas and responds at once.
type fakeConfirmer struct {
	n   int
	err error
}

func (a *fakeConfirmer) Confirm(_ redisio.Identity, n int, done func(error)) {
	a.n = n
	done(a.err)
}

func TestWaitAsksForTheTopicsMinimum(t *testing.T) {
	a := &fakeConfirmer{}
	if err := Wait(t.Context(), a, redisio.Identity{}, 3); err != nil || a.n != 3 {
		t.Errorf("asked for min.insync.replicas=%d, %v", a.n, err)
	}
	if err := Wait(t.Context(), nil, redisio.Identity{}, 3); err != nil {
		t.Errorf("without replicas: %v", err)
	}
}

func TestWaitReportsLaggingReplicasAndCancellation(t *testing.T) {
	a := &fakeConfirmer{err: redisio.ErrReplicasBehind}
	if err := Wait(t.Context(), a, redisio.Identity{}, 2); !errors.Is(err, redisio.ErrReplicasBehind) {
		t.Errorf("%v, want ErrReplicasBehind", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Wait(ctx, silentConfirmer{}, redisio.Identity{}, 2); !errors.Is(err, context.Canceled) {
		t.Errorf("%v, want Canceled", err)
	}
}

// silentConfirmer never responds.
type silentConfirmer struct{}

func (silentConfirmer) Confirm(redisio.Identity, int, func(error)) {}
