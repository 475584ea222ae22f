package redisproc

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// PasswordFile, in a data directory, holds the server's password. Only the directory's owner can read it.
const PasswordFile = "redis.password"

// maxLoginReply bounds the reply to AUTH, in bytes.
const maxLoginReply = 512

// Password returns the password of the server in a directory. It is empty if no server has been given one yet.
func Password(dir string) (string, error) {
	content, err := os.ReadFile(filepath.Join(dir, PasswordFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read the password of the child Redis: %w", err)
	}
	return strings.TrimSpace(string(content)), nil
}

// ensurePassword returns a directory's password, and draws one if it has none. The password outlasts restarts, because
// other processes may have it in their settings. The caller owns the directory.
func ensurePassword(dir string) (string, error) {
	path := filepath.Join(dir, PasswordFile)
	password, err := Password(dir)
	if err != nil {
		return "", err
	}

	if password == "" {
		password = rand.Text()
		err = os.WriteFile(path, []byte(password+"\n"), 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("write the password of the child Redis: %w", err)
	}
	return password, nil
}

// makePrivate keeps other accounts from reading the password and the data, which a copy of the directory may have
// opened to them. It ignores failures: a file may be missing, or on a disk without permissions.
func makePrivate(dir string) {
	for _, path := range []string{filepath.Join(dir, PasswordFile), aofPath(dir)} {
		if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o077 != 0 {
			_ = os.Chmod(path, info.Mode().Perm()&0o700)
		}
	}
}

// logIn sends AUTH, and returns a connection whose reader skips the reply. It does not wait for that reply, so a frozen
// server blocks only reads, which the caller can end by closing the connection.
func logIn(c net.Conn, password string) (net.Conn, error) {
	if password == "" {
		return c, nil
	}
	if _, err := c.Write(resp.AppendCommand(nil, "AUTH", "default", password)); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("log in to the child Redis: %w", err)
	}
	return &loginConn{Conn: c}, nil
}

// loginConn is a connection that begins with a reply to AUTH.
type loginConn struct {
	net.Conn
	reply []byte // as far as it has been read
	done  bool
}

func (c *loginConn) Read(p []byte) (int, error) {
	for !c.done {
		var next [1]byte
		n, err := c.Conn.Read(next[:])
		if err != nil {
			return 0, err
		}

		c.reply = append(c.reply, next[:n]...)
		c.done = string(c.reply) == "+OK\r\n"
		refused := !c.done && (next[0] == '\n' || len(c.reply) > maxLoginReply)
		if refused {
			return 0, fmt.Errorf("log in to the child Redis with %s: %s", PasswordFile, strings.TrimSpace(string(c.reply)))
		}
	}
	return c.Conn.Read(p)
}
