package redisproc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/internal/util/netio"
)

// socketFile is the server's Unix socket. The server binds it relative to its directory, whose path may be too long
// for a socket address.
const socketFile = "redis.sock"

// maxSocketPath is the longest socket address on both Linux and macOS, in bytes.
const maxSocketPath = 103

var errNotListening = errors.New("the child Redis is not running")

// withSocketPath calls use with the address of a directory's socket. A long path is shortened through /proc, which only
// Linux has, so the address is valid only during the call.
func withSocketPath(dir string, use func(path string) error) error {
	if path := filepath.Join(dir, socketFile); len(path) <= maxSocketPath {
		return use(path)
	}

	open, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer open.Close()
	return use(fmt.Sprintf("/proc/self/fd/%d/%s", open.Fd(), socketFile))
}

// socketArguments returns the arguments that make a server listen on the socket. It returns none if it cannot bind that
// itself, as on some network file systems, where the server would exit. No server may be running in the directory.
func (p *Process) socketArguments(log *slog.Logger) []string {
	err := withSocketPath(p.dir, func(path string) error {
		_ = os.Remove(path) // left by a killed server; if it stays, listening fails
		l, err := net.Listen("unix", path)
		if err != nil {
			return err
		}
		return l.Close() // also removes the file
	})
	if err != nil {
		log.Info("the data directory cannot hold a Unix socket: connecting to the child Redis over TCP",
			"dir", p.dir, "error", err)
		return nil
	}
	return []string{"--unixsocket", socketFile, "--unixsocketperm", "600"}
}

// dial connects to the server in a directory, and logs in.
func dial(ctx context.Context, dir string) (net.Conn, error) {
	password, err := Password(dir)
	if err != nil {
		return nil, err
	}
	c, err := dialAnonymously(ctx, dir)
	if err != nil {
		return nil, err
	}
	return logIn(netio.Wrap(c), password)
}

// dialAnonymously prefers the Unix socket, which costs both sides less CPU time than TCP. It tries the port only while
// the server holds it. Otherwise any local account could listen there, and would be sent the password.
func dialAnonymously(ctx context.Context, dir string) (c net.Conn, _ error) {
	var d net.Dialer
	err := withSocketPath(dir, func(path string) (err error) {
		c, err = d.DialContext(ctx, "unix", path)
		return err
	})
	if err == nil {
		return c, nil
	}

	s, err := readState(dir)
	if err != nil || s.AwaitsSocket || !childAlive(dir) {
		return nil, errNotListening
	}
	return d.DialContext(ctx, "tcp", s.address())
}
