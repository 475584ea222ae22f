// Package app builds a running broker from its settings. It is the only package that wires all the others together.
package app

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/security/oauth"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/wait"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/console"
)

// Options configure a broker.
type Options struct {
	Config  *config.Config
	Kafka   []config.KafkaSetting // reported by DescribeConfigs
	Values  []config.Value        // shown by the console
	Version string
	Log     *slog.Logger
	// Out receives instructions for installing a Redis server, if one is needed and missing.
	Out io.Writer
}

// Broker is a running broker. Its methods are safe for concurrent use.
type Broker struct {
	opt Options
	cfg config.Config
	log *slog.Logger

	kafka        []kafkaListener // the default listener first; empty in a standalone worker
	httpListener net.Listener
	certificates map[string]*tlsconfig.Server // by listener name
	provider     *oauth.Verifier              // nil: no OAuth provider is configured
	logins       *loginRecorder
	users        atomic.Pointer[users.Store]     // nil until Redis was reached
	catalogGuard *catalogGuard                   // nil unless a standalone worker serves the catalog without a login
	console      atomic.Pointer[console.Cluster] // nil until Redis was reached
	http         *web.Server
	metrics      *metrics.Metrics
	child        *redisproc.Process // nil with an external Redis
	disk         *pressure.Disk     // of the child Redis; nil without one
	state        readiness
	storeFailing atomic.Bool     // whether the latest conclusive request to the object store failed
	downStore    objstore.Store  // the object store if it was unavailable at startup, otherwise nil
	evidence     *direct.Storage // the object store, opened to search for data to recover
	turns        datafile.Turns  // limits concurrent encoding and decoding of data files

	cancel  context.CancelFunc // stops the background goroutines
	running sync.WaitGroup
	ready   chan struct{} // closed when clients are served for the first time
	failed  chan error    // receives the fatal error; capacity 1

	mu    sync.Mutex
	parts *parts // nil until Redis was reached
	stop  sync.Once
}

// cleanupInterval is how often unfinished topic deletions are retried and expired keys are removed.
const cleanupInterval = time.Minute

// Start opens the ports, starts a child Redis if necessary, and continues in the background. Ready signals when clients
// are served, and Failed reports a fatal error. If Start returns an error, nothing is left running.
func Start(ctx context.Context, o Options) (*Broker, error) {
	b := &Broker{opt: o, cfg: *o.Config, log: o.Log, ready: make(chan struct{}), failed: make(chan error, 1)}
	processors := runtime.GOMAXPROCS(0)
	if b.cfg.Broker.Enabled { // leave one processor for serving clients
		processors--
	}
	b.turns = datafile.NewTurns(max(1, processors))
	b.state.set(reasonStarting, "starting")
	if err := b.open(ctx); err != nil {
		b.closeListeners()
		datadir.StopChild(b.child, b.log)
		return nil, err
	}
	background, cancel := context.WithCancel(context.Background())
	b.cancel = cancel
	b.watchKeys(background)
	b.running.Go(func() {
		if err := b.http.Serve(b.httpListener); err != nil {
			b.fail(err)
		}
	})
	b.running.Go(func() { b.awaitStore(background) })
	b.running.Go(func() {
		if err := b.serve(background); err != nil && background.Err() == nil {
			b.fail(err)
		}
	})
	return b, nil
}

// open runs the startup steps that must succeed before any goroutine starts.
func (b *Broker) open(ctx context.Context) error {
	if err := b.openListeners(); err != nil {
		return err
	}
	b.metrics = metrics.New(metrics.Options{
		Version:    b.opt.Version,
		MaxTopics:  b.cfg.Metrics.MaxTopics,
		Topics:     b.topicNames,
		Partitions: b.openPartitions,
		Groups:     b.knownGroups,
		MaxGroups:  b.cfg.Metrics.MaxGroups,
		Waiting:    b.waitingPartitions,
		Cache:      b.cacheUsage,
		RedisUp:    func() bool { p := b.current(); return p != nil && p.localStore.Available() },
	})
	if err := b.prepareAuthentication(); err != nil {
		return err
	}
	if err := b.openDataDir(ctx); err != nil {
		return err
	}
	auth := b.httpAuth()
	b.http = web.New(web.Options{
		NotReady: b.notReady, Notes: b.notes, Metrics: b.metrics.Handler(), Profiles: b.cfg.HTTP.Pprof,
		Catalog: b.catalog(), Access: b.httpAccess,
		Auth: auth, ErrorLog: b.logins.httpErrorLog(), Console: b.consoleRoutes(auth),
		Identify: b.identify, Registry: b.schemaAPI(),
	})
	return b.prepareRemote(ctx)
}

// openDataDir starts a child Redis and chooses the tier beside it, if the settings call for them.
func (b *Broker) openDataDir(ctx context.Context) (err error) {
	b.child, err = datadir.ChooseRedis(ctx, &b.cfg, datadir.Options{
		Log: b.log, ChildLog: b.log.With(componentKey, "redis"), Out: b.opt.Out,
	})
	if err != nil {
		return err
	}
	if b.child != nil && !b.cfg.Messages.Configured {
		b.disk = pressure.NewDisk(b.child.Dir(), int64(b.cfg.Redis.ChildDiskReserve))
	}
	hadTier := b.HasTier()
	if err := datadir.ChooseTier(ctx, &b.cfg, b.child != nil, b.log); err != nil {
		return err
	}
	if b.HasTier() && !hadTier {
		b.opt.Kafka = config.WithRemoteTier(b.opt.Kafka)
	}
	return nil
}

// KafkaAddr returns the host:port of the default Kafka listener, for clients on this machine.
func (b *Broker) KafkaAddr() string { return localAddress(b.kafka[0].socket) }

// HTTPAddr returns the host:port of the HTTP listener, for clients on this machine.
func (b *Broker) HTTPAddr() string { return localAddress(b.httpListener) }

// RedisAddr returns the address of the Redis for messages.
func (b *Broker) RedisAddr() string { return backend.RedisAddress(b.cfg.Messages) }

// Redis returns the settings of the Redis for messages, with the child's address if there is a child.
func (b *Broker) Redis() config.Redis { return b.cfg.Messages }

// HasTier reports whether the broker has a remote tier.
func (b *Broker) HasTier() bool { return b.cfg.Storage.Remote.Path != "" }

// Ready is closed when clients are served.
func (b *Broker) Ready() <-chan struct{} { return b.ready }

// Failed receives the error that keeps the broker from continuing. The caller must still call Stop.
func (b *Broker) Failed() <-chan error { return b.failed }

// Stop shuts the broker down gracefully: it stops accepting requests, completes those in flight, releases the
// partitions, and stops the child Redis last. It returns when everything has stopped. Later calls do nothing.
func (b *Broker) Stop() {
	b.stop.Do(func() {
		b.state.set(reasonStarting, "stopping")
		b.metrics.Up(false)
		ctx, cancel := context.WithTimeout(context.Background(), b.shutdownTimeout())
		defer cancel()
		if p := b.current(); p != nil {
			p.drain(ctx, b.log)
			p.losses.flush(ctx)
			b.writeLastBackup(ctx, p)
		}
		b.cancel()
		b.http.Shutdown(ctx)
		b.closeListeners()
		b.running.Wait()
		if p := b.current(); p != nil {
			p.close()
		}
		datadir.StopChild(b.child, b.log)
	})
}

// fail reports a fatal error through Failed.
func (b *Broker) fail(err error) {
	select {
	case b.failed <- err:
	default: // only the first error is kept
	}
}

// serve connects to Redis, however long that takes, and starts serving clients.
func (b *Broker) serve(ctx context.Context) error {
	p, err := b.connectWithRetry(ctx)
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.parts = p
	b.mu.Unlock()
	b.runBackground(ctx, p)
	if p.rewind != nil {
		b.running.Go(func() { p.rewind.Run(ctx) })
		if err := p.rewind.Await(ctx); err != nil {
			return err
		}
	}
	b.runShared(ctx, p)
	b.runConsole(ctx, p)
	b.followUsers(ctx, b.users.Load())
	b.state.set(reasonStarting, "")
	if p.server == nil {
		return b.runWorkerOnly(ctx)
	}
	b.metrics.Up(true)
	for _, l := range b.kafka {
		b.serveKafka(ctx, p, l)
	}
	close(b.ready)
	return nil
}

// connectWithRetry calls connect until it succeeds or fails permanently.
func (b *Broker) connectWithRetry(ctx context.Context) (*parts, error) {
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		p, err := b.connect(ctx)
		if err == nil {
			b.state.set(reasonRedis, "")
			return p, nil
		}
		if ctx.Err() != nil || !isTransient(err) {
			return nil, err
		}
		if unverified, ok := errors.AsType[*unverifiedLossError](err); ok {
			if b.state.set(reasonRedis, unverified.Error()) {
				b.log.Error("Redis is empty, and the object store cannot be checked for tables to recover; "+
					"clients are served as soon as the store responds", "error", err)
			}
		} else if b.state.set(reasonRedis, "Redis is unreachable: "+err.Error()) {
			message := "Redis does not answer; clients are served as soon as it does. " +
				"Check that it is running and that korvet.redis.uri is correct"
			if !b.cfg.Broker.Enabled {
				message = "Redis does not answer; the storage worker starts as soon as it does. " +
					"Check that it is running and that korvet.redis.uri is correct"
			}
			b.log.Error(message, "error", err)
		}
		if !wait.Sleep(ctx, pause) {
			return nil, ctx.Err()
		}
	}
}

func (b *Broker) current() *parts {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.parts
}
