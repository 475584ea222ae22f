package redisproc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"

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
		for _, err := requests.Value(); err == nil; _, err = requests.Value() {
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

func TestOnlyACleanStopKeepsTheTimeline(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := start(t, dir)
	first, _ := p.Files().readTimeline()

	p.Stop(t.Context())
	p = start(t, dir)
	if name, _ := p.Files().readTimeline(); name != first || name == "" {
		t.Errorf("after a clean stop, the timeline is %q, want %q", name, first)
	}

	killed := p.PID()
	Kill(dir) // The files are as the clean stop has left them.
	eventually(t, "a restart", func() bool { return p.PID() != killed })
	if name, _ := p.Files().readTimeline(); name == first {
		t.Error("a crash has kept the timeline")
	}
}
