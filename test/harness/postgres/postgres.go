// Package postgres runs PostgreSQL for the tests of Debezium, and to compare korvet with it.
package postgres

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// Server is a PostgreSQL server on 127.0.0.1 with logical decoding. The user postgres needs no password.
type Server struct {
	Bin  string // the folder of its programs
	Port string
}

// Start runs a server until the test ends. home is the folder that `test/readers/install.sh postgres` prints.
func Start(t *testing.T, home string) Server {
	t.Helper()
	dir, err := os.MkdirTemp("", "postgres") // another user cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })

	s, server, err := Prepare(home, dir, redistest.FreePort(t))
	if err != nil {
		t.Fatal(err)
	}
	program.Start(t, server)
	t.Cleanup(func() { _ = server.Process.Signal(syscall.SIGQUIT) }) // SIGTERM alone would wait for all clients
	program.Await(t, func() error {
		_, err := s.SQL("SELECT 1")
		return err
	})
	return s
}

// Prepare creates a database in an empty folder, and returns the command that serves it.
func Prepare(home, dir string, port int) (Server, *exec.Cmd, error) {
	bin, err := filepath.EvalSymlinks(filepath.Join(home, "postgres"))
	if err != nil {
		return Server{}, nil, err
	}
	attributes, err := owner(dir)
	if err != nil {
		return Server{}, nil, err
	}

	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(bin, name), append(args, "-D", dir)...)
		cmd.Dir = dir
		cmd.SysProcAttr = attributes
		return cmd
	}
	initdb := command("initdb", "--no-sync", "--auth=trust", "--username=postgres", "--encoding=UTF8", "--no-locale",
		"--lc-ctype=C.UTF-8")
	if out, err := initdb.CombinedOutput(); err != nil {
		return Server{}, nil, fmt.Errorf("initdb: %w\n%s", err, out)
	}

	s := Server{Bin: bin, Port: strconv.Itoa(port)}
	return s, command("postgres", "-F", "-h", "127.0.0.1", "-p", s.Port, "-k", "", "-c", "wal_level=logical"), nil
}

// owner returns the attributes of a process that owns a folder. PostgreSQL refuses to run as root.
func owner(dir string) (*syscall.SysProcAttr, error) {
	if os.Geteuid() != 0 {
		return harness.EndWithParent(), nil
	}

	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, _ := strconv.Atoi(nobody.Uid) // both are numbers on Unix
	gid, _ := strconv.Atoi(nobody.Gid)
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}, os.Chown(dir, uid, gid)
}

// URL is the connection string of the database postgres.
func (s Server) URL() string { return "postgresql://postgres@127.0.0.1:" + s.Port + "/postgres" }

// SQL runs statements in the database postgres, and returns their rows without headers.
func (s Server) SQL(statements string) (string, error) {
	cmd := exec.Command(filepath.Join(s.Bin, "psql"), "-XAtq", "-h", "127.0.0.1", "-p", s.Port, "-U", "postgres",
		"-c", statements)
	cmd.Env = append(os.Environ(), "PGTZ=UTC", "PGCLIENTENCODING=UTF8")
	var stderr strings.Builder
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("psql: %w: %s", err, stderr.String())
	}
	return string(out), nil
}
