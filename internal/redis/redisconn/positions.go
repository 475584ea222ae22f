package redisconn

import (
	"context"
	"sync"
)

// positions holds the highest confirmed value of each replication counter. Replication is ordered, so a server with a
// lower one has lost confirmed writes. It is safe for concurrent use.
type positions struct {
	mu    sync.Mutex
	byKey map[string]position
}

type position struct {
	server Identity
	value  int64
}

func (p *positions) confirm(key string, server Identity, value int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byKey == nil {
		p.byKey = map[string]position{}
	}
	p.byKey[key] = position{server, value}
}

// rewound reports whether another server has confirmed a higher value of a replication counter than this one holds. It
// reports that only once.
func (p *positions) rewound(key string, server Identity, value int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.byKey[key]
	if last.server == server || last.value <= value {
		return false
	}
	delete(p.byKey, key)
	return true
}

// traceChange raises the replication counter after a change of key that neither replicas nor a disk have confirmed. If
// Redis restarts without that change, Durability.OnRewind then reports it. r may be nil.
func (r *Replicas) traceChange(ctx context.Context, key string) {
	if r == nil || r.topology.opts.Durability.OnRewind == nil {
		return
	}
	w := r.waiter(r.topology.Owner(key))
	if w == nil || w.awaited() {
		return
	}

	// The change is made, so a failure here must not fail it.
	tracker := w.replicaTracker
	_ = tracker.withConn(ctx, func() error {
		conn := &tracker.conn
		if conn.identity != tracker.state.Load().identity { // The earlier position must be compared before it is replaced.
			if err := tracker.countConnected(ctx); err != nil {
				return err
			}
		}
		replies, err := conn.call(ctx, []string{"EVAL", counterLua, "1", conn.key})
		if err == nil && replies[0].Err() == nil {
			r.positions.confirm(conn.key, conn.identity, replies[0].Int)
		}
		return err
	})
}
