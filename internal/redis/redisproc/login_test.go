package redisproc

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/readers"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// tryAs sends a command to the server's port with a login, which may be empty.
func tryAs(t *testing.T, p *Process, login redisconn.Credentials, command ...string) error {
	options := redisconn.Options{
		Network: "tcp", Address: p.Addr(), Username: login.Username, Password: login.Password, DialTimeout: time.Minute,
	}
	server, err := redisconn.DialServer(t.Context(), options)
	if err != nil {
		return err
	}
	defer server.Close()
	_, err = server.Do(t.Context(), command...)
	return err
}

func expectLocked(t *testing.T, p *Process) {
	t.Helper()
	if err := tryAs(t, p, redisconn.Credentials{}, "GET", "a"); err == nil || !strings.Contains(err.Error(), "NOAUTH") {
		t.Errorf("without a password: %v", err)
	}
	password, err := Password(p.Dir())
	must(t, err)
	must(t, tryAs(t, p, redisconn.Credentials{Password: password}, "SET", "a", "1"))
}

func TestOnlyTheOwnerCanReachTheData(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	expectLocked(t, p)
	password, _ := Password(p.Dir())

	arguments, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.PID()))
	if len(password) < 26 || strings.Contains(string(arguments), password) {
		t.Errorf("the password %q is short, or among the arguments %q", password, arguments)
	}
	must(t, filepath.WalkDir(p.Dir(), func(path string, entry fs.DirEntry, err error) error {
		info, _ := os.Stat(path)
		if info != nil && path != p.Dir() && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		return nil
	}))

	p.Stop(t.Context())
	must(t, os.Chmod(filepath.Join(p.Dir(), PasswordFile), 0o644))
	p = start(t, p.Dir())
	file, err := os.Stat(filepath.Join(p.Dir(), PasswordFile))
	must(t, err)
	if again, _ := Password(p.Dir()); again != password || file.Mode().Perm() != 0o600 {
		t.Errorf("after a restart, the password is %q with the mode %v, want %q", again, file.Mode(), password)
	}
}

func TestAnAdoptedServerWithoutAPasswordGetsOne(t *testing.T) {
	t.Parallel()
	dir, err := prepare(t.TempDir())
	must(t, err)
	binary, err := options(dir).Binary(t.Context())
	must(t, err)
	orphan, err := (&Process{dir: dir}).spawnOnPort(t.Context(), binary, false, nil)
	must(t, err)
	t.Cleanup(orphan.kill)
	_, err = call(t.Context(), dir, "CONFIG", "SET", "requirepass", "")
	must(t, err)
	must(t, os.Remove(filepath.Join(dir, PasswordFile)))

	p := start(t, dir)
	if !p.Adopted() {
		t.Error("the server was replaced")
	}
	expectLocked(t, p)
}

func TestThePasswordIsNotSentToAnotherProgramOnThePort(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	p.Stop(t.Context())
	other, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer other.Close()
	must(t, writeState(p.Dir(), state{Port: other.Addr().(*net.TCPAddr).Port}))

	if c, err := p.Dial(t.Context()); err == nil {
		t.Errorf("it has connected to %s", c.RemoteAddr())
	}
}

func TestAReaderCanReadTopicsUntilItIsDeleted(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	o.Namespace = "ns"
	p := startWith(t, o)
	store := readers.Store{Redis: clientOf(t, p), Namespace: "ns"}
	const stream = "ns:storage:local:orders:0"
	do(t, p, "XADD", stream, "1-0", "value", "v")

	login, err := store.Create(t.Context(), "shipping")
	must(t, err)
	canRead := func() bool { return tryAs(t, p, login, "XRANGE", stream, "-", "+") == nil }
	eventually(t, "the login", canRead)
	must(t, tryAs(t, p, login, "XGROUP", "CREATE", stream, "g", "0"))
	must(t, tryAs(t, p, login, "XREADGROUP", "GROUP", "g", "c", "STREAMS", stream, ">"))
	for _, refused := range []string{
		"XADD " + stream + " * value v", "DEL " + stream, "HGETALL ns:users", "HGETALL ns:redis-readers",
		"CONFIG GET requirepass", "CLIENT KILL TYPE normal", "ACL LIST", "PSYNC ? -1",
	} {
		if err := tryAs(t, p, login, strings.Fields(refused)...); err == nil || !strings.Contains(err.Error(), "NOPERM") {
			t.Errorf("%s: %v", refused, err)
		}
	}
	if _, err := store.Create(t.Context(), "shipping"); err == nil {
		t.Error("a second login has replaced the first")
	}

	p.Stop(context.Background())
	p = startWith(t, o)
	eventually(t, "the login after a restart", canRead)

	store.Redis = clientOf(t, p)
	must(t, store.Delete(t.Context(), "shipping"))
	eventually(t, "the end of the login", func() bool { return !canRead() })
}

// clientOf connects as a broker does.
func clientOf(t *testing.T, p *Process) rueidis.Client {
	t.Helper()
	c, err := redisconn.NewClient(redisconn.Options{Address: p.Addr(), DialChild: p.Dial, DialTimeout: time.Minute}, time.Minute)
	must(t, err)
	t.Cleanup(c.Close)
	return c
}
