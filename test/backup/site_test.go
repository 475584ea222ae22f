package backup

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/operations/backup"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// quick makes the worker copy, merge, expire and collect all the time.
var quick = []string{
	"--korvet.storage.worker.tick-interval=300ms", "--korvet.storage.worker.lease-duration=3s",
	"--korvet.storage.remote.iceberg.merge.min-files=2", "--korvet.storage.shared.flush-interval=20ms",
}

// site is an installation.
type site struct {
	*testing.T
	broker   *harness.Broker
	dir      string   // the data directory, if it has one
	settings []string // that lead commands to it
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until check passes.
func eventually(t testing.TB, check func() error) {
	t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// newSite returns a single machine that has not started yet.
func newSite(t *testing.T, settings ...string) *site {
	return siteAt(t, filepath.Join(t.TempDir(), "data"), settings...)
}

func siteAt(t *testing.T, dir string, settings ...string) *site {
	t.Cleanup(func() { redisproc.Kill(dir) })
	own := []string{"--korvet.redis.child=true", "--korvet.redis.data-dir=" + dir}
	return &site{T: t, dir: dir, settings: append(own, settings...)}
}

func (s *site) options() harness.Options {
	return harness.Options{Own: true, DataDir: s.dir, Args: s.settings}
}

func (s *site) start() *site {
	s.Helper()
	return s.startBinary("")
}

func (s *site) startBinary(binary string) *site {
	s.Helper()
	o := s.options()
	o.Binary = binary
	s.broker = harness.Start(s.T, o)
	return s
}

// expectNoStart requires that the broker exits with a text.
func (s *site) expectNoStart(text string) {
	s.Helper()
	b := harness.Prepare(s.T, s.options())
	b.Launch()
	if b.AwaitExit() == 0 || !strings.Contains(b.Logs(), text) {
		s.Fatalf("the broker's log lacks %q:\n%s", text, b.Logs())
	}
}

// command returns a korvet command with the site's settings, which args can override.
func (s *site) command(args ...string) *exec.Cmd {
	return exec.CommandContext(s.Context(), harness.Binary(s.T), slices.Concat(args[:2], s.settings, args[2:])...)
}

func (s *site) run(args ...string) string {
	s.Helper()
	return harness.Command(s.T, s.command(args...).Args[1:]...)
}

// expectFailure requires that a command fails with a text.
func (s *site) expectFailure(text string, args ...string) {
	s.Helper()
	out, err := s.command(args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), text) {
		s.Fatalf("korvet %v: %v, want a failure with %q:\n%s", args, err, text, out)
	}
}

// client runs a command that connects to the broker.
func (s *site) client(args ...string) string {
	s.Helper()
	return harness.Command(s.T, append(args, "--bootstrap-server", s.broker.Addr)...)
}

func (s *site) backUp(args ...string) (created backup.Created) {
	s.Helper()
	must(s, json.Unmarshal([]byte(s.run(append([]string{"backup", "create", "--json"}, args...)...)), &created))
	return created
}

func (s *site) restore(args ...string) *site {
	s.Helper()
	s.Log(s.run(append([]string{"backup", "restore"}, args...)...))
	return s
}

// redis sends a command to the child Redis.
func (s *site) redis(command ...string) string {
	s.Helper()
	server, err := redisconn.DialServer(s.Context(), harness.ChildOptions(s.dir))
	must(s, err)
	defer server.Close()

	reply, err := server.Do(s.Context(), command...)
	must(s, err)
	for _, element := range reply.Elems {
		reply.Str += element.Str
	}
	return reply.Str
}

// register adds a schema, and returns its id.
func (s *site) register(name string) int {
	s.Helper()
	body := fmt.Sprintf(`{"schema": %q}`, `{"type": "record", "name": "`+name+`", "fields": []}`)
	response, err := s.broker.HTTPClient().Post(s.broker.URL("/subjects/"+name+"/versions"), "application/json", strings.NewReader(body))
	must(s, err)
	defer response.Body.Close()

	var registered struct{ ID int }
	text, _ := io.ReadAll(response.Body)
	if json.Unmarshal(text, &registered) != nil || registered.ID == 0 {
		s.Fatalf("register %s: %s", name, text)
	}
	return registered.ID
}

// bucket is an S3 server behind a proxy, at which a test can stop a command between two requests.
type bucket struct {
	*storetest.Server
	proxy string

	mu     sync.Mutex
	before func(*http.Request) // called for one request at a time
}

func newBucket(t *testing.T) *bucket {
	b := &bucket{Server: storetest.Start(t)}
	endpoint, err := url.Parse(b.Endpoint)
	must(t, err)
	forward := httputil.NewSingleHostReverseProxy(endpoint)
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }

	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.notify(r)
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	b.proxy = proxy.URL
	return b
}

func (b *bucket) notify(r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.before != nil {
		b.before(r)
	}
}

func (b *bucket) intercept(before func(*http.Request)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.before = before
}

// tier returns the settings of a remote tier in a folder of the bucket, without the proxy.
func (b *bucket) tier(folder string) []string {
	return append(harness.S3Settings(b.Server, ""), "--korvet.storage.remote.path=s3://"+b.Bucket+"/"+folder)
}

func (b *bucket) viaProxy() string { return "--korvet.storage.remote.s3.endpoint=" + b.proxy }

// asLocation returns the flag that keeps backups in the bucket, behind the proxy.
func (b *bucket) asLocation(t *testing.T) string {
	return "--location-config=" + harness.SettingsFile(t, harness.S3Settings(b.Server, b.proxy))
}

// pauseAt starts a command, and returns when it has sent a matching request. That waits until resume is called.
func (b *bucket) pauseAt(t *testing.T, cmd *exec.Cmd, matches func(*http.Request) bool) (resume func() error, paused bool) {
	reached, resumed := make(chan struct{}), make(chan struct{})
	b.intercept(func(r *http.Request) {
		if matches(r) {
			b.before = nil
			close(reached)
			<-resumed
		}
	})

	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	must(t, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	select {
	case <-reached:
	case err := <-exited:
		b.intercept(nil)
		if err != nil {
			t.Fatalf("%v: %s", err, &out)
		}
		return nil, false
	}

	resume = sync.OnceValue(func() error {
		close(resumed)
		if err := <-exited; err != nil {
			return fmt.Errorf("%w: %s", err, &out)
		}
		return nil
	})
	t.Cleanup(func() { _ = resume() })
	return resume, true
}

func (s *site) awaitAuditEntry(text string) {
	s.Helper()
	redistest.Eventually(s.T, "the audit entry "+text, func() bool { return strings.Contains(s.broker.Logs(), text) })
}
