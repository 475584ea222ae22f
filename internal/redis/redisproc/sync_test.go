package redisproc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

func TestSyncCoversTheFileWithTheLastWrite(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	files := RunningFiles(p.Dir())
	var synced []byte
	files.syncFile = func(path string) error {
		content, _ := os.ReadFile(path)
		synced = append(synced, content...)
		return nil
	}

	for _, value := range []string{"before a rewrite", "after a rewrite"} {
		do(t, p, "SET", "key", value)
		if err := files.Sync(t.Context()); err != nil || !bytes.Contains(synced, []byte(value)) {
			t.Errorf("%s: synced %q, %v", value, synced, err)
		}
		if _, err := p.RewriteFiles(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSyncWaitsForCommandsThatRedisHoldsBack(t *testing.T) {
	statuses := make(chan [3]int, 4) // the size after the last rewrite, the current size and the buffer
	for _, s := range [][3]int{{0, 100, 10}, {0, 100, 20}, {500, 500, 30}, {500, 540, 5}} {
		statuses <- s
	}
	close(statuses)
	client, server := net.Pipe()
	go func() {
		requests := resp.NewReader(server)
		for request, err := requests.Value(); err == nil; request, err = requests.Value() {
			if request.Elems[1].Str == "server" {
				fmt.Fprint(server, "+run_id:a\r\n")
				continue
			}
			s := <-statuses
			info := fmt.Sprintf("aof_enabled:1\naof_last_write_status:ok\naof_base_size:%d\naof_current_size:%d\naof_buffer_length:%d\n",
				s[0], s[1], s[2])
			fmt.Fprintf(server, "$%d\r\n%s\r\n", len(info), info)
		}
	}()

	files := newFiles(t.TempDir(), func(context.Context) (net.Conn, error) { return client, nil })
	if err := files.Sync(t.Context()); err != nil || len(statuses) > 0 {
		t.Errorf("the sync ended %d replies early: %v", len(statuses), err)
	}
}

func TestSyncGivesUpOnAStalledDisk(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	files := newFiles(p.Dir(), p.Dial)
	files.syncFile = func(string) error {
		cancel()
		<-t.Context().Done()
		return nil
	}

	if err := files.Sync(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestAFailedSyncLastsUntilTheFileIsReplaced(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	files := RunningFiles(p.Dir())
	must(t, files.Sync(t.Context()))
	paths, err := commandFiles(p.Dir())
	must(t, err)
	damaged, err := os.Stat(paths[0])
	must(t, err)

	// As the kernel does, this reports the error only once.
	files.syncFile = func(string) error {
		files.syncFile = syncFile
		return syscall.EIO
	}
	do(t, p, "SET", "key", "value")
	if err := files.Sync(t.Context()); !errors.Is(err, syscall.EIO) {
		t.Fatalf("got %v", err)
	}

	eventually(t, "a sync", func() bool { return files.Sync(t.Context()) == nil })
	paths, err = commandFiles(p.Dir())
	must(t, err)
	for _, path := range paths {
		if file, err := os.Stat(path); err == nil && os.SameFile(file, damaged) {
			t.Errorf("a sync has succeeded while Redis needs %s", path)
		}
	}
}

func TestASyncConfirmsNothingForAServerThatHasExited(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	runID := redisconn.InfoField(do(t, p, "INFO", "server"), "run_id")
	must(t, p.Files().SyncRun(t.Context(), runID))

	crash(t, p)
	if err := p.Files().SyncRun(t.Context(), runID); !errors.Is(err, errRestarted) {
		t.Errorf("got %v", err)
	}
}

func TestRedis6SyncsEveryWriteWhileItRewritesItsFile(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	session, err := openSyncSession(t.Context(), p.Dial)
	must(t, err)
	defer session.Close()
	session.singleFile = true
	hasPolicy := func(policy string) bool {
		must(t, session.flush(t.Context()))
		return strings.Contains(do(t, p, "CONFIG", "GET", "appendfsync"), policy)
	}

	do(t, p, "SET", "key", "value")
	do(t, p, "CONFIG", "SET", "rdb-key-save-delay", slowKeyDelay)
	do(t, p, "BGREWRITEAOF")
	if !hasPolicy("always") {
		t.Error("a write counts as synced although the rewrite may replace it with an unsynced copy")
	}

	do(t, p, "CONFIG", "SET", "rdb-key-save-delay", "0")
	do(t, p, "CONFIG", "SET", "appendonly", "no") // This ends the rewrite.
	do(t, p, "CONFIG", "SET", "appendonly", "yes")
	must(t, p.first.awaitRewrite(t.Context()))
	if !hasPolicy("everysec") {
		t.Error("Redis goes on syncing every write")
	}
}

// crash kills the server, and returns once it has been started again.
func crash(t *testing.T, p *Process) {
	killed := p.PID()
	Kill(p.Dir())
	eventually(t, "a restart", func() bool { return p.PID() != killed })
}

func TestATimelineLastsWhileNoAcknowledgedWriteCanBeLost(t *testing.T) {
	t.Parallel()
	for _, synced := range []bool{false, true} {
		o := options(t.TempDir())
		o.Synced = synced
		p := startWith(t, o)
		first, _ := p.Files().readTimeline()
		expect := func(event string, kept bool) {
			t.Helper()
			name, _ := p.Files().readTimeline()
			if name == "" || (name == first) != kept {
				t.Errorf("synced=%v: after %s, the timeline %q is %q", synced, event, first, name)
			}
			first = name
		}

		p.Stop(t.Context())
		p = startWith(t, o)
		expect("a clean stop", true)

		crash(t, p) // The files are as the clean stop has left them.
		expect("a crash", synced)

		o.Dir = t.TempDir()
		must(t, os.Remove(filepath.Join(p.Dir(), socketFile))) // It cannot be copied.
		must(t, os.CopyFS(o.Dir, os.DirFS(p.Dir())))
		p = startWith(t, o)
		expect("a copy of the directory", false)
	}
}
