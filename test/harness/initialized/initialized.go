// Package initialized runs a server that korvet init has set up. Only its ports differ from a user's.
package initialized

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// Server is a home directory with an installation, and the administrator's profile.
type Server struct {
	Dir  string
	HTTP string // the URL of the HTTP port
	Stop func()

	t   *testing.T
	env []string
}

// Start runs korvet init server with further flags, and starts the broker.
func Start(t *testing.T, flags string) *Server {
	t.Helper()
	s := &Server{Dir: t.TempDir(), t: t}
	bin := t.TempDir()
	if err := os.Symlink(harness.Binary(t), filepath.Join(bin, "korvet")); err != nil {
		t.Fatal(err)
	}
	s.env = []string{"LANG=C.UTF-8", "HOME=" + s.Dir, "PATH=" + bin + ":" + os.Getenv("PATH"), "KORVET_SQL_DUCKDB_DIR=" + harness.InstalledDuckDB(t)}

	httpPort := redistest.FreePort(t)
	s.HTTP = fmt.Sprint("https://localhost:", httpPort)
	s.Run(fmt.Sprintf("korvet init server --host localhost --dir . --korvet.broker.host=127.0.0.1 --korvet.http.host=127.0.0.1 "+
		"--korvet.broker.port=%d --korvet.http.port=%d --korvet.postgres.port=%d --korvet.redis.port=%d %s",
		redistest.FreePort(t), httpPort, redistest.FreePort(t), redistest.FreePort(t), flags))
	s.Launch()
	return s
}

// Launch starts the broker, and returns when it is ready.
func (s *Server) Launch() {
	s.t.Helper()
	s.Stop = program.Start(s.t, s.shell("exec korvet server"))
	program.AwaitOK(s.t, s.HTTP+"/readyz")
}

func (s *Server) shell(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = s.Dir
	cmd.Env = s.env
	return cmd
}

// Try runs a script in the home directory, and returns its standard output.
func (s *Server) Try(script string) (string, error) {
	cmd := s.shell(script)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, out, &stderr)
	}
	return string(out), err
}

// Run is Try for a script that must succeed.
func (s *Server) Run(script string) string {
	s.t.Helper()
	out, err := s.Try(script)
	if err != nil {
		s.t.Fatal(err)
	}
	return out
}

// Expect fails the test unless a script prints a text.
func (s *Server) Expect(script, want string) {
	s.t.Helper()
	if got := s.Run(script); !strings.Contains(got, want) {
		s.t.Errorf("%s prints\n%s\nwhich lacks %q", script, got, want)
	}
}

// Refuse fails the test unless a script fails with a text.
func (s *Server) Refuse(script, want string) {
	s.t.Helper()
	_, err := s.Try(script)
	if err == nil || !strings.Contains(strings.TrimPrefix(err.Error(), script), want) {
		s.t.Errorf("%s: got %v, want a failure with %q", script, err, want)
	}
}
