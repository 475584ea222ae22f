package redisproc

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// progressInterval is how often a starting server is asked how far it is.
const progressInterval = 500 * time.Millisecond

// reportProgress passes on what keeps the server from serving, or that nothing does if activity is "".
func (o *Options) reportProgress(activity string) {
	if o.Progress == nil {
		return
	}
	if activity != "" {
		activity = "the child Redis is " + activity
	}
	o.Progress(activity)
}

// followStart reports the progress of the first start until stop is called. The fileWatch reports later loads.
func (p *Process) followStart(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for wait.Sleep(ctx, progressInterval) {
			if activity := startActivity(ctx, p.dir); activity != "" {
				p.opt.reportProgress(activity)
			}
		}
		p.opt.reportProgress("")
	}()

	return func() {
		cancel()
		<-done
	}
}

// startActivity describes the step that the start in a directory has reached, or returns "" between two steps.
func startActivity(ctx context.Context, dir string) string {
	if !HasRun(dir) {
		return ""
	}
	if !childAlive(dir) {
		return "waiting for the check of its append-only file"
	}
	info, err := call(ctx, dir, "INFO")
	if err != nil {
		return ""
	}

	status := parseAOFStatus(info)
	if !status.rewriting {
		return redisconn.LoadingProgress(info)
	}

	var written int64
	for _, path := range filesWithPrefix(dir, "temp-rewriteaof-") {
		if file, err := os.Stat(path); err == nil {
			written += file.Size()
		}
	}
	return fmt.Sprintf("writing a new append-only file: %s of about %s",
		humanize.IBytes(uint64(written)), humanize.IBytes(uint64(status.data)))
}
