package cli

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/query/confine"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/util/testhome"
)

// asKorvet makes the test binary the korvet command.
const asKorvet = "KORVET_TEST_MAIN"

// patience bounds a wait, and reaching it fails the test. Most waits include the start of a process, which can take half
// a minute while other suites share the cores.
const patience = 3 * time.Minute

// stopTimeout is how long a process may take from a signal to its exit.
const stopTimeout = time.Minute

func TestMain(m *testing.M) {
	confine.Enter()
	if os.Getenv(asKorvet) != "" {
		os.Exit(Run(os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr))
	}

	testhome.Run(m)
}

func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts several processes")
	}
}

// home isolates the commands of one test: they get their own directories and no settings.
type home struct {
	t    *testing.T
	dir  string
	vars []string // further variables
}

func newHome(t *testing.T) home { return home{t: t, dir: t.TempDir()} }

// command prepares korvet in its own process group, as a shell would start it.
func (h home) command(args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Dir = h.dir
	cmd.Env = []string{asKorvet + "=1", "PATH=" + os.Getenv("PATH"), "HOME=" + h.dir,
		"XDG_DATA_HOME=" + filepath.Join(h.dir, "data"), "XDG_CACHE_HOME=" + filepath.Join(h.dir, "cache")}
	if slices.Index(args, "server") == 0 && !slices.Contains(args, "--ephemeral") {
		cmd.Env = append(cmd.Env, "KORVET_REDIS_ALLOW_VOLATILE=true") // A test's Redis has no persistence.
	}
	cmd.Env = append(cmd.Env, h.vars...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd
}

// needsProcess reports whether a command line can depend on the working directory or the home directory. Others run in
// the test's process, which is cheaper than starting korvet.
func needsProcess(args []string) bool {
	return !slices.Contains([]string{"topics", "groups", "migrate"}, args[0]) || slices.Contains(args, "--from-file") ||
		slices.Contains(args, "stats")
}

// run executes korvet and returns its exit code and output.
func (h home) run(args ...string) (code int, out, stderr string) {
	h.t.Helper()
	var o, e output
	if !needsProcess(args) {
		code = Run(args, nil, strings.NewReader(""), &o, &e)
		return code, o.String(), e.String()
	}
	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	cmd := h.command(args...)
	cmd.Stdout, cmd.Stderr = &o, &e
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	stop := context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })
	defer stop()
	if err := cmd.Wait(); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			h.t.Fatalf("korvet %v: %v", args, err)
		}
		code = exit.ExitCode()
	}
	return code, o.String(), e.String()
}

// running is a korvet process in the background.
type running struct {
	t    *testing.T
	cmd  *exec.Cmd
	out  *output
	done chan struct{}
}

// output collects a process's output. It is safe for concurrent use.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (h home) start(args ...string) *running {
	h.t.Helper()
	return h.startCommand(h.command(args...))
}

// startCommand collects the output that has no destination yet.
func (h home) startCommand(cmd *exec.Cmd) *running {
	h.t.Helper()
	r := &running{t: h.t, cmd: cmd, out: &output{}, done: make(chan struct{})}
	r.cmd.Stderr = r.out
	if r.cmd.Stdout == nil {
		r.cmd.Stdout = r.out
	}
	if err := r.cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	go func() {
		_ = r.cmd.Wait() // tests read the exit code
		close(r.done)
	}()
	h.t.Cleanup(func() {
		_ = r.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-r.done:
		case <-time.After(stopTimeout):
			_ = r.cmd.Process.Kill()
		}
	})
	return r
}

// says waits until the process has printed text.
func (r *running) says(text string) {
	r.t.Helper()
	eventually(r.t, strconv.Quote(text)+" in:\n", r.out, func() bool { return strings.Contains(r.out.String(), text) })
}

// interrupt sends a signal to the whole process group, as a terminal does, and returns the exit code.
func (r *running) interrupt(s syscall.Signal) int {
	r.t.Helper()
	if err := syscall.Kill(-r.cmd.Process.Pid, s); err != nil {
		r.t.Fatal(err)
	}
	select {
	case <-r.done:
	case <-time.After(stopTimeout):
		r.t.Fatalf("the process did not exit; its output:\n%s", r.out)
	}
	return r.cmd.ProcessState.ExitCode()
}

func eventually(t *testing.T, what string, detail *output, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited for %s%s", what, detail)
		}
	}
}

func freePort(t *testing.T) string { return strconv.Itoa(redistest.FreePort(t)) }

// get returns the status and the body, or 0 and the error.
func get(url string) (int, string) {
	client := http.Client{Timeout: 5 * time.Second}
	resp, err := client.Get(url)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(body)
}
