package app

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
)

// backupRefresh is the shortest time between two readings of the backups' records, and the timeout of one.
const backupRefresh = 5 * time.Second

// backupGauges keeps what Redis last said about backups. A scrape starts the next reading and does not wait for it, so
// that it also succeeds while Redis hangs.
type backupGauges struct {
	current  func() *parts
	readings rate.Sometimes
	latest   atomic.Pointer[metrics.Backups]
}

func newBackupGauges(current func() *parts) *backupGauges {
	return &backupGauges{current: current, readings: rate.Sometimes{Interval: backupRefresh}}
}

func (g *backupGauges) backups() *metrics.Backups {
	if p := g.current(); p != nil {
		g.readings.Do(func() { go g.read(p) })
	}
	return g.latest.Load()
}

func (g *backupGauges) read(p *parts) {
	if obstacle, err := backend.BackupObstacle(&p.cfg); obstacle != "" || err != nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), backupRefresh)
	defer cancel()
	redis := metadata.Restorer{Redis: p.redis, Namespace: p.cfg.Namespace}
	targets, err := redis.BackupTargets(ctx)
	if err != nil { // korvet_redis_up reports that.
		return
	}

	// If a location has several records, the one that was used last counts.
	locations := map[string]metrics.BackupLocation{}
	for _, t := range slices.Backward(metadata.TargetsInUse(targets, time.Now())) {
		location := metrics.BackupLocation{Newest: t.Newest}
		if t.Failed() {
			location.Failed = t.Began
		}
		locations[redact.Text(t.String())] = location
	}
	g.latest.Store(&metrics.Backups{MaxAge: p.cfg.Backup.MaxAge, Newest: metadata.NewestBackup(targets), Locations: locations})
}
