package redisconn

import "sync"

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
