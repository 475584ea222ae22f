package server

import (
	"errors"
	"net"
	"net/netip"
	"sync"
)

var errTooManyFromIP = errors.New("too many connections from this address")

// quota enforces the connection limits. A new connection waits if it would exceed the total (max.connections), and is
// closed if it would exceed the limit for its address (max.connections.per.ip).
type quota struct {
	mu            sync.Mutex
	max, maxPerIP int // 0: no limit
	total         int
	byIP          map[netip.Addr]int
	freed         chan struct{} // non-nil while there are waiters; closed to wake them
}

func newQuota(max, maxPerIP int) *quota {
	return &quota{max: max, maxPerIP: maxPerIP, byIP: make(map[netip.Addr]int)}
}

// acquire registers a connection. If the total limit is reached, it instead returns a channel to wait on before
// retrying.
func (q *quota) acquire(ip netip.Addr) (<-chan struct{}, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.maxPerIP > 0 && q.byIP[ip] >= q.maxPerIP {
		return nil, errTooManyFromIP
	}
	if q.max > 0 && q.total >= q.max {
		if q.freed == nil {
			q.freed = make(chan struct{})
		}
		return q.freed, nil
	}
	q.total++
	q.byIP[ip]++
	return nil, nil
}

// setLimits changes the limits. Open connections are kept, and waiting ones retry.
func (q *quota) setLimits(max, maxPerIP int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.max, q.maxPerIP = max, maxPerIP
	q.wake()
}

// wake makes all waiters retry. q.mu must be held.
func (q *quota) wake() {
	if q.freed != nil {
		close(q.freed)
		q.freed = nil
	}
}

func (q *quota) limits() (max, maxPerIP int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.max, q.maxPerIP
}

func (q *quota) release(ip netip.Addr) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total--
	q.byIP[ip]--
	if q.byIP[ip] == 0 {
		delete(q.byIP, ip)
	}
	q.wake()
}

// addrOf returns the IP address of a, or the zero Addr if a is not a TCP address.
func addrOf(a net.Addr) netip.Addr {
	if t, ok := a.(*net.TCPAddr); ok {
		ip, _ := netip.AddrFromSlice(t.IP)
		return ip.Unmap()
	}
	return netip.Addr{}
}
