// Package crash notices that Redis may have lost a broker's last writes while that broker has died too, as in a power
// failure. A broker that survives compares Redis with its memory instead. See docs/adr/power-failures.md.
//
// Each heartbeat names the run of Redis that it was sent to, and a broker that stops cleanly removes its registration.
// A registration that is left from another run is therefore the trace of a crash, and its time is when the loss begins.
// If Redis has lost the registration too, the Journal on the broker's machine shows that.
package crash

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// checkInterval is how often a broker looks through its list of dead brokers.
const checkInterval = time.Second

// Cluster is the part of metadata.Cluster that knows of dead brokers.
type Cluster interface {
	Self() metadata.Node
	Predecessor() (_ metadata.UncleanStop, found bool)
	LastDeparture(context.Context) (uuid.UUID, error)
	UncleanStops() []metadata.UncleanStop
	MarkChecked(context.Context, metadata.UncleanStop) error
}

// Detector checks the stops of a cluster's brokers. Only OneServer and RedisRun are safe for concurrent use.
type Detector struct {
	Cluster Cluster
	Redis   []Redis
	// Journal is empty if Redis cannot lose a registration, or if the broker has no place for the file.
	Journal Journal
	// StopMarks is nil if heartbeats and records are on the same primary.
	StopMarks *StopMarks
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

// OneServer reports whether heartbeats and records are on the same primary, which loses them in order.
func (d *Detector) OneServer() bool { return d.StopMarks == nil }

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
	if d.predecessorChecked {
		return nil
	}

	lost, err := d.checkRegistration(ctx)
	if err == nil && !lost { // A registration's loss begins earlier, and so covers the journal's.
		lost, err = d.checkJournal(ctx)
	}
	if err == nil && lost {
		err = d.RejoinGroups(ctx)
	}
	if err != nil {
		return err
	}

	d.predecessorChecked = true
	return nil
}

func (d *Detector) checkRegistration(ctx context.Context) (lost bool, _ error) {
	stop, unclean := d.Cluster.Predecessor()
	if !unclean || d.StoppedWithRedis(stop.Node) {
		return false, nil
	}
	return d.check(ctx, stop)
}

// checkJournal records a loss if Redis has forgotten a process that has run on this machine.
func (d *Detector) checkJournal(ctx context.Context) (lost bool, _ error) {
	if d.Journal == "" {
		return false, nil
	}
	known, err := d.lastKnownBoot(ctx)
	if err != nil {
		return false, err
	}

	self := d.Cluster.Self()
	boot, found := d.Journal.FirstAfter(known)
	if !found || boot == self.BootID { // A check that is repeated after NoteStart finds this process.
		return false, nil
	}

	forgotten := metadata.Node{ID: self.ID, BootID: boot}
	return true, d.Record(ctx, lossOf(forgotten, startMs(forgotten)))
}

// lastKnownBoot returns the latest of this broker's earlier processes that needs no check against the journal: one whose
// registration is left, or one whose stop all servers remember.
func (d *Detector) lastKnownBoot(ctx context.Context) (uuid.UUID, error) {
	if stop, _ := d.Cluster.Predecessor(); stop.BootID != uuid.Nil {
		return stop.BootID, nil
	}

	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	departed, err := d.Cluster.LastDeparture(ctx)
	if err != nil || d.OneServer() {
		return departed, err
	}

	marked, err := d.StopMarks.lastOnAll(ctx, d.Cluster.Self().ID)
	return slices.MinFunc([]uuid.UUID{departed, marked}, compareBoots), err
}

// NoteStart adds this process to the journal. It must be called after the broker has registered, and before it serves.
func (d *Detector) NoteStart() {
	if d.Journal == "" {
		return
	}
	if err := d.Journal.Add(d.Cluster.Self().BootID); err != nil {
		d.Log.Warn("cannot note this start on disk, so a power failure soon after it may not be reported", "error", err)
	}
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

	sinceMs := stop.SeenMs
	if !d.OneServer() { // Another server may have failed at any time since the broker started.
		sinceMs = startMs(stop.Node)
	}
	return true, d.Record(ctx, lossOf(stop.Node, sinceMs))
}

func lossOf(n metadata.Node, sinceMs int64) metadata.Loss {
	return metadata.Loss{
		ID: LossID(n), Kind: metadata.Crash, TimeMs: time.Now().UnixMilli(), SinceMs: sinceMs, Brokers: []int32{n.ID},
	}
}

// startMs returns when a process started, by Redis's clock.
func startMs(n metadata.Node) int64 { return time.Unix(n.BootID.Time().UnixTime()).UnixMilli() }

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
