package app

import (
	"context"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// diskCheckInterval is how often the disk of the child Redis is checked. While it is low, the storage worker ticks as
// often.
const diskCheckInterval = 5 * time.Second

// diskWatch frees the disk of the child Redis when that runs low. See docs/adr/child-redis.md.
type diskWatch struct {
	disk       *pressure.Disk
	child      *redisproc.Process
	wakeWorker func()
	log        *slog.Logger
}

func (w diskWatch) run(ctx context.Context) {
	for every := time.Tick(diskCheckInterval); ctx.Err() == nil; {
		w.check()
		select {
		case <-ctx.Done():
		case <-every:
		}
	}
}

func (w diskWatch) check() {
	s := w.disk.Space()
	ballast := redisproc.Ballast{Dir: w.child.Dir(), Log: w.log}
	switch {
	case s.WantsBallast():
		ballast.Keep(s.Ballast())
	case s.NeedsBallast():
		ballast.Release()
	}
	if s.Low() {
		w.wakeWorker()
	}
}

// freeingKey marks the context of table maintenance, whose files replace larger ones.
type freeingKey struct{}

// freeingMaintainer lets a maintainer's files use more of the disk's reserve than copies may.
type freeingMaintainer struct{ worker.Maintainer }

func (m freeingMaintainer) Maintain(ctx context.Context, jobs []upkeep.Job) {
	m.Maintainer.Maintain(context.WithValue(ctx, freeingKey{}, true), jobs)
}
