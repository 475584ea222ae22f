package server

import (
	"net"

	"golang.org/x/sys/unix"
)

// socketQueue returns the number of bytes in a socket's receive buffer, and whether the buffer may be full.
func socketQueue(socket net.Conn) (queued int, full bool) {
	control(socket, func(fd int) {
		queued, _ = unix.IoctlGetInt(fd, unix.SIOCINQ)
		if queued > 0 {
			size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
			full = err != nil || queued >= size/4 // the size includes the kernel's overhead
		}
	})
	return queued, full
}

// socketClosed reports whether a FIN or a reset has arrived.
func socketClosed(socket net.Conn) (closed bool) {
	control(socket, func(fd int) {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		closed = err == nil && n > 0
	})
	return closed
}

// control runs f with a connection's file descriptor, if it has one and is open.
func control(socket net.Conn, f func(fd int)) {
	if tcp, ok := socket.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { f(int(fd)) })
		}
	}
}
