package app

import (
	"log/slog"
	"net"
	"net/netip"
	"sync"
)

// limitedListener applies korvet.broker.max-connections-per-ip to a port other than Kafka's. It closes the connections
// above the limit.
type limitedListener struct {
	net.Listener            // of TCP
	limit        func() int // 0 means none
	log          *slog.Logger

	mu   sync.Mutex
	open map[netip.Addr]int
}

// limitPerAddress returns a port's socket with the limit, which follows dynamic changes once Redis was reached.
func (h *httpService) limitPerAddress(socket net.Listener) net.Listener {
	limit := func() int {
		if p := h.current(); p != nil {
			return p.effective.Load().Broker.MaxConnectionsPerIP
		}
		return h.cfg.Broker.MaxConnectionsPerIP
	}
	log := limitRepeats(h.log.With(componentKey, "server"))
	return &limitedListener{Listener: socket, limit: limit, log: log, open: map[netip.Addr]int{}}
}

func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}

		socket := conn.(*net.TCPConn)
		address := socket.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		if l.acquire(address) {
			return &countedConn{TCPConn: socket, release: sync.OnceFunc(func() { l.release(address) })}, nil
		}

		l.log.Warn("refusing a connection", "remote", address.String(), "listen", l.Addr().String(),
			"error", "too many connections from this address (korvet.broker.max-connections-per-ip)")
		_ = socket.Close()
	}
}

func (l *limitedListener) acquire(address netip.Addr) bool {
	limit := l.limit()
	l.mu.Lock()
	defer l.mu.Unlock()
	if limit > 0 && l.open[address] >= limit {
		return false
	}
	l.open[address]++
	return true
}

func (l *limitedListener) release(address netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[address]--
	if l.open[address] == 0 {
		delete(l.open, address)
	}
}

// countedConn keeps the methods of a TCP connection, so that the kernel can still send a file.
type countedConn struct {
	*net.TCPConn
	release func()
}

func (c *countedConn) Close() error {
	c.release()
	return c.TCPConn.Close()
}
