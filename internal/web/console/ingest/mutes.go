package ingest

import (
	"context"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/util/lru"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// maxMuteWait is the longest throttle that a request waits out. It is refused during a longer one.
	maxMuteWait   = time.Second
	maxMutedUsers = 10_000
)

// mutes applies the brokers' throttle times. A broker stops reading a throttled connection. HTTP clients open
// connections freely, so here the throttle holds back all requests of the user.
type mutes struct {
	mu    sync.Mutex
	until *lru.Cache[string, time.Time]
}

func newMutes() *mutes {
	options := lru.Options[time.Time]{MaxBytes: maxMutedUsers, Size: func(time.Time) int64 { return 1 }}
	return &mutes{until: lru.New[string](options)}
}

func (m *mutes) extend(user string, until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if old, _ := m.until.Get(user); until.After(old) {
		m.until.Add(user, until)
	}
}

func (m *mutes) await(ctx context.Context, user string, now time.Time) error {
	m.mu.Lock()
	until, _ := m.until.Get(user)
	m.mu.Unlock()
	if !until.After(now) {
		return nil
	}

	left := until.Sub(now)
	if left <= maxMuteWait && wait.Sleep(ctx, left) {
		return nil
	}
	busy := refuse(Busy, "earlier requests have exceeded the user's quota: try again in %v", left.Round(time.Millisecond))
	busy.RetryAfter = left
	return busy
}
