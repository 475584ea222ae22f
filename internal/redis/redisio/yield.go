package redisio

import (
	"context"
	"slices"
	"time"
)

// maxYield bounds the wait of each yielding request, so that it also proceeds while appends never pause.
const maxYield = 5 * time.Millisecond

type yieldKey struct{}

// Yielding returns a context whose requests let this process's appends finish first. Redis reads 16 KiB from each
// client in turn, so a large append would otherwise wait for a slow command many times over.
func Yielding(ctx context.Context) context.Context { return context.WithValue(ctx, yieldKey{}, true) }

// yield waits until no write connection expects a reply, or for the limit, if ctx asks for that.
func (n *node) yield(ctx context.Context, limit time.Duration) {
	if ctx.Value(yieldKey{}) == nil || !n.writing() {
		return
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for n.writing() {
		select {
		case <-n.drained:
		case <-timer.C:
			return
		}
	}
}

// writing reports whether any write connection expects a reply.
func (n *node) writing() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.slots, func(s slot) bool { return s.conn != nil && s.conn.unanswered.Load() > 0 })
}
