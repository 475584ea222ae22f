// Package refresh keeps each materialized view's topic equal to the view's query. See docs/adr/views.md.
//
// A refresh reads the sources as of one moment, compares the result with the topic's own live table, and writes the
// differences in one transaction. These invariants make that safe:
//
//   - The topic is the only record of progress. What a broker remembers only saves work, and is dropped after any failure,
//     takeover or change of a Redis server. So a full, rewound or lost Redis leaves nothing to repair.
//   - A broker takes the view's transactional id before it reads the sources and the topic. That fences the view's earlier
//     refreshers, so a difference is committed only on the rows that it was computed from, and never undoes a newer one.
//   - The sources are read with the rights of the view's owner, which are checked even while nothing changes.
package refresh

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// tickInterval is how often a broker looks for requests and for views that are due.
	tickInterval = 250 * time.Millisecond
	// reportInterval is how often it reports on its views, and reads the other brokers' reports.
	reportInterval = 2 * time.Second
)

// Settings configure a Refresher. Their functions must be safe for concurrent use.
type Settings struct {
	Namespace string // of the copied tables
	Engine    *engine.Engine
	Store     *views.Store
	Topics    viewcatalog.Topics
	Cluster   Cluster
	Tables    Tables
	// Read is viewcatalog.Catalog.Read.
	Read func(context.Context, views.Set, viewcatalog.Use) (*viewcatalog.Reader, error)
	// Logs is used only for the topics of the Tables.
	Logs Logs
	// HasExternalCatalog means that engines commit to the tables without telling Redis.
	HasExternalCatalog bool
	// Client returns a Kafka client that acts as security.Refresher.
	Client func(...kgo.Opt) (*kgo.Client, error)
	// TransactionTimeout is the longest that the brokers allow.
	TransactionTimeout time.Duration

	// Access returns the rights of the security.Caller in a context.
	Access func(context.Context) (acl.Access, error)
	// Standing describes one of korvet's own users, from memory.
	Standing func(name string) (users.Standing, error)
	// RefuseSQL returns why this broker runs no queries for a caller, or nil.
	RefuseSQL func(security.Caller) error
	Log       *slog.Logger
}

// Cluster is the live brokers; metadata.Cluster implements it. Its methods do not block.
type Cluster interface {
	Self() metadata.Node
	Nodes() []metadata.Node
}

// Tables finds live tables for the security.Caller in a context; restcatalog.Catalog implements it.
type Tables interface {
	// PinLive returns a context in which queries read some tables as they are now. An error may leave some out.
	PinLive(ctx context.Context, names []string) (context.Context, error)
	// Pinned returns a table that PinLive has put into ctx. Its view is nil if there is none of that name.
	Pinned(ctx context.Context, name string) (metadata.Table, *overlay.View)
	// FindTable returns the table that a query finds by a name, or the zero value.
	FindTable(name string) metadata.Table
}

// Logs tells from Redis alone how far live tables have got; live.Tables implements it.
type Logs interface {
	// Marks returns a text for each topic that changes whenever its live table does.
	Marks(ctx context.Context, topics []*metadata.Topic) (map[uuid.UUID]string, error)
	// Peek returns a topic's logs. Only their Start differs from what a query would get.
	Peek(ctx context.Context, topic *metadata.Topic) ([]overlay.Log, error)
}

// Refresher refreshes the views that are placed on this broker. It is safe for concurrent use.
type Refresher struct {
	Settings
	now   func() time.Time
	wake  chan struct{}
	turns *semaphore.Weighted // keeps refreshes from filling the engine's queue

	reports atomic.Pointer[views.Reports] // as they were last read
	running sync.WaitGroup

	mu    sync.Mutex
	tasks map[string]*task // by their views' names; only Run changes it

	reportedAt time.Time // belongs to Run
}

// New returns a refresher, which does nothing until Run is called.
func New(s Settings) *Refresher {
	r := &Refresher{
		Settings: s, now: time.Now, wake: make(chan struct{}, 1), turns: semaphore.NewWeighted(int64(s.Engine.Limits().Concurrent)),
		tasks: map[string]*task{},
	}
	r.reports.Store(&views.Reports{})
	return r
}

// Wake implements viewcatalog.Refresher.
func (r *Refresher) Wake() { wait.Notify(r.wake) }

// Run refreshes views until ctx ends. Without materialized views it sends no request.
func (r *Refresher) Run(ctx context.Context) {
	defer r.running.Wait()
	defer r.keepTasks(ctx, nil)

	tick := time.Tick(tickInterval)
	for isFailing := false; ; {
		err := r.tick(ctx)
		if err != nil && !isFailing && ctx.Err() == nil {
			r.Log.Warn("cannot look after the materialized views", "error", err)
		}
		isFailing = err != nil

		select {
		case <-ctx.Done():
			return
		case <-tick:
		case <-r.wake:
		}
	}
}

func (r *Refresher) tick(ctx context.Context) error {
	set := r.Store.Last()
	hasWork := len(materializedIn(set)) > 0 || len(r.tasks) > 0 || len(r.reports.Load().Statuses) > 0
	if !hasWork {
		return nil
	}

	requests, err := r.Store.Requests(ctx)
	if err == nil && len(requests) > 0 { // They may be about views that were created a moment ago.
		set, err = r.Store.Current(ctx)
	}
	if err != nil {
		return err
	}

	var reportErr error // A full Redis takes no reports, and idle views are current all the same.
	if r.now().Sub(r.reportedAt) >= reportInterval {
		r.reportedAt = r.now()
		reportErr = r.exchangeReports(ctx)
	}

	r.keepTasks(ctx, slices.DeleteFunc(materializedIn(set), func(name string) bool { return !r.isPlacedHere(name) }))
	r.startDue(ctx, set, requests)
	if err := r.answerDropped(ctx, set, requests); err != nil {
		return err
	}
	return reportErr
}

func materializedIn(set views.Set) (names []string) {
	for name, v := range set {
		if v.IsMaterialized() {
			names = append(names, name)
		}
	}
	return names
}

// isPlacedHere places views like groups, among the brokers that can run queries. If none can, one of them reports why.
func (r *Refresher) isPlacedHere(name string) bool {
	excused := r.reports.Load().Excused
	nodes := r.Cluster.Nodes()
	able := slices.DeleteFunc(slices.Clone(nodes), func(n metadata.Node) bool { return excused[n.ID] == n.BootID.String() })
	if len(able) > 0 {
		nodes = able
	}

	broker, isPlaced := metadata.GroupCoordinator(nodes, name)
	return isPlaced && broker == r.Cluster.Self().ID
}

// keepTasks starts a task for each of some views, and ends all others.
func (r *Refresher) keepTasks(ctx context.Context, names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	kept := make(map[string]*task, len(names))
	for _, name := range names {
		kept[name] = r.tasks[name]
		if kept[name] == nil {
			kept[name] = r.newTask(ctx, name)
		}
	}
	for name, t := range r.tasks {
		if kept[name] == nil {
			t.stop()
		}
	}
	r.tasks = kept
}

// answerDropped ends the requests for views that no longer exist.
func (r *Refresher) answerDropped(ctx context.Context, set views.Set, requests map[string][]views.Request) error {
	for name, open := range requests {
		if v := set[name]; v == nil || !v.IsMaterialized() {
			if err := r.Store.Answer(ctx, open, errDropped); err != nil {
				return err
			}
		}
	}
	return nil
}
