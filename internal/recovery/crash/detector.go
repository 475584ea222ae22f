// Package crash notices that Redis may have lost a broker's last writes while that broker has died too, as in a power
// failure. A broker that survives compares Redis with its memory instead. See docs/adr/power-failures.md.
//
// Each heartbeat names the run of Redis that it was sent to, and a broker that stops cleanly removes its registration.
// A registration that is left from another run is therefore the trace of a crash, and its time is when the loss begins.
package crash

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// checkInterval is how often a broker looks through its list of dead brokers.
const checkInterval = time.Second

// Cluster is the part of metadata.Cluster that knows of dead brokers.
type Cluster interface {
	Predecessor() (_ metadata.UncleanStop, found bool)
	UncleanStops() []metadata.UncleanStop
	MarkChecked(context.Context, metadata.UncleanStop) error
}

// Detector checks the unclean stops of a cluster's brokers. Only RedisRun is safe for concurrent use.
type Detector struct {
	Cluster Cluster
	Redis   []Redis
	// OneServer says that heartbeats and records are on the same primary, which loses them in order.
	OneServer bool
	// StoppedWithRedis reports whether the predecessor was shut down in order, but found Redis gone already.
	StoppedWithRedis func(metadata.Node) bool
	// Record stores a possible loss. It may get the same one again.
	Record func(context.Context, metadata.Loss) error
	// RejoinGroups makes the members of all groups return to their committed offsets.
	RejoinGroups func(context.Context) error
	Timeout      time.Duration // for asking the servers
	Log          *slog.Logger

	predecessorChecked bool
}

// RedisRun implements metadata.Options.RedisRun.
func (d *Detector) RedisRun() string {
	var runs []string
	for _, r := range d.Redis {
		runs = append(runs, r.Run())
	}
	return strings.Join(runs, " ")
}

// CheckPredecessor checks how the previous process with this broker's id has ended. It must be called before the broker
// registers and serves groups. After an error, Run keeps trying.
func (d *Detector) CheckPredecessor(ctx context.Context) error {
	stop, unclean := d.Cluster.Predecessor()
	if d.predecessorChecked || !unclean || d.StoppedWithRedis(stop.Node) {
		d.predecessorChecked = true
		return nil
	}

	lost, err := d.check(ctx, stop)
	if err == nil && lost {
		err = d.RejoinGroups(ctx)
	}
	d.predecessorChecked = err == nil
	return err
}

// Run checks each broker that dies, until ctx ends.
func (d *Detector) Run(ctx context.Context) {
	for wait.Sleep(ctx, checkInterval) {
		if err := d.checkAll(ctx); err != nil {
			d.Log.Debug("cannot check yet whether a dead broker's writes were lost", "error", err)
		}
	}
}

func (d *Detector) checkAll(ctx context.Context) error {
	if err := d.CheckPredecessor(ctx); err != nil {
		return err
	}
	for _, stop := range d.Cluster.UncleanStops() {
		if _, err := d.check(ctx, stop); err != nil {
			return err
		}
		if err := d.Cluster.MarkChecked(ctx, stop); err != nil {
			return err
		}
	}
	return nil
}

// LossID is the id of the loss that any broker records for a process.
func LossID(n metadata.Node) string { return "crash:" + n.BootID.String() }

// check records a stop's possible loss, if there is one.
func (d *Detector) check(ctx context.Context, stop metadata.UncleanStop) (bool, error) {
	lost, err := d.mayHaveLost(ctx, stop)
	if err != nil || !lost {
		return false, err
	}

	loss := metadata.Loss{
		ID: LossID(stop.Node), Kind: metadata.Crash, TimeMs: time.Now().UnixMilli(),
		SinceMs: stop.SeenMs, Brokers: []int32{stop.ID},
	}
	if !d.OneServer { // Another server may have failed at any time since the broker started.
		loss.SinceMs = time.Unix(stop.BootID.Time().UnixTime()).UnixMilli()
	}
	return true, d.Record(ctx, loss)
}

func (d *Detector) mayHaveLost(ctx context.Context, stop metadata.UncleanStop) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()

	runs := strings.Fields(stop.RedisRun)
	for i := range min(len(runs), len(d.Redis)) {
		lost, err := d.Redis[i].MayHaveLost(ctx, runs[i], time.UnixMilli(stop.SeenMs))
		if err != nil || lost {
			return lost, err
		}
	}
	return false, nil
}
