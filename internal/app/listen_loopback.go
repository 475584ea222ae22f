package app

import (
	"errors"
	"net"
	"sync"
	"syscall"
)

// localhostListener accepts connections on both 127.0.0.1 and ::1, because clients resolve localhost to either.
type localhostListener struct {
	net.Listener // of IPv4
	ipv6         net.Listener

	accepted chan acceptResult
	closed   chan struct{}
	close    sync.Once
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func isLocalhost(l net.Listener) bool {
	_, ok := l.(*localhostListener)
	return ok
}

// bindLoopback opens a port on both loopback addresses, or only on 127.0.0.1 if the machine has no IPv6.
func bindLoopback(port int) (net.Listener, error) {
	for {
		ipv4, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
		if err != nil {
			return nil, err
		}

		ipv6, err := net.ListenTCP("tcp6", &net.TCPAddr{IP: net.IPv6loopback, Port: portOf(ipv4)})
		if err == nil {
			return newLocalhostListener(ipv4, ipv6), nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return ipv4, nil
		}

		// Clients that prefer IPv6 would reach the other program.
		_ = ipv4.Close()
		if port != 0 {
			return nil, err
		}
	}
}

func newLocalhostListener(ipv4, ipv6 net.Listener) *localhostListener {
	l := &localhostListener{Listener: ipv4, ipv6: ipv6, accepted: make(chan acceptResult), closed: make(chan struct{})}
	go l.forward(ipv4)
	go l.forward(ipv6)
	return l
}

// forward passes the connections and errors of one socket to Accept, until Close.
func (l *localhostListener) forward(socket net.Listener) {
	for {
		conn, err := socket.Accept()
		select {
		case l.accepted <- acceptResult{conn, err}:
		case <-l.closed:
			if conn != nil {
				_ = conn.Close()
			}
			return
		}
	}
}

func (l *localhostListener) Accept() (net.Conn, error) {
	select {
	case result := <-l.accepted:
		return result.conn, result.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *localhostListener) Close() error {
	l.close.Do(func() { close(l.closed) })
	return errors.Join(l.Listener.Close(), l.ipv6.Close())
}
