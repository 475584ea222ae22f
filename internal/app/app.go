// Package app builds a running broker from its settings. It is the only package that wires all the others together.
package app

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/util/wait"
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
	// LockDir holds the brokers' lock files. lockDirs has the default.
	LockDir string
	// InContainer makes the process answer the health check of korvet's image.
	InContainer bool
}

// Broker is a running broker. It starts and stops the components that need no Redis, and then the parts that do. Its
// methods are safe for concurrent use.
type Broker struct {
	*process

	ports       *ports
	auth        *authentication
	http        *httpService
	health      health
	child       *redisproc.Process // nil with an external Redis
	probes      *directoryProbes   // nil unless a replicated cluster keeps its tables in a directory
	objectStore *storeHealth
	lossCheck   *lossCheck
	lossLogged  sync.Once
	parts       atomic.Pointer[parts] // nil until Redis was reached

	cancel context.CancelFunc // stops the background goroutines
	ready  chan struct{}      // closed when clients are served for the first time
	stop   sync.Once
}

// cleanupInterval is how often unfinished topic deletions are retried and expired keys are removed.
const cleanupInterval = time.Minute

// Start opens the ports, starts a child Redis if necessary, and continues in the background. Ready signals when clients
// are served, and Failed reports a fatal error. If Start returns an error, nothing is left running.
func Start(ctx context.Context, o Options) (*Broker, error) {
	p, err := newProcess(o)
	if err != nil {
		return nil, err
	}

	b := &Broker{process: p, ready: make(chan struct{})}
	b.ports = &ports{process: b.process}
	b.objectStore = &storeHealth{process: b.process}
	b.lossCheck = &lossCheck{cfg: &b.cfg}
	b.health = health{process: b.process, objectStore: b.objectStore, current: b.current}
	b.state.set(reasonStarting, "starting")
	if err := b.open(ctx); err != nil {
		if b.http != nil {
			b.http.server.Close()
		}
		b.ports.close()
		b.stopRedis()
		b.audit.Close()
		_ = b.yielder.Close()
		return nil, err
	}
	background, cancel := context.WithCancel(context.Background())
	b.cancel = cancel
	b.ports.watchCertificates(background)
	b.auth.watchKeys(background)
	b.http.servePostgres(background, b.auth)
	b.reportDisks(background)
	b.running.Go(func() { b.followExternalLoads(background) })
	b.running.Go(func() { b.objectStore.await(background) })
	b.running.Go(func() {
		if err := b.serve(background); err != nil && background.Err() == nil {
			b.fail(err)
		}
	})
	return b, nil
}

// open runs the startup steps that must succeed before Start returns. Only the health checks are served meanwhile.
func (b *Broker) open(ctx context.Context) error {
	if err := b.ports.open(); err != nil {
		return err
	}
	b.metrics = newMetrics(b.process, b.current)
	if err := b.openAudit(); err != nil {
		return err
	}
	var err error
	b.auth, err = newAuthentication(b.process)
	if err != nil {
		return err
	}

	b.http = &httpService{process: b.process, ports: b.ports, health: b.health, current: b.current}
	b.http.start(b.auth)

	if err := b.checkOtherMembers(ctx); err != nil {
		return err
	}
	if err := b.openDataDir(ctx); err != nil {
		return err
	}
	if err := b.objectStore.checkAtStart(ctx); err != nil {
		return err
	}
	if b.child != nil {
		b.http.childDir = b.child.Dir()
	}
	b.http.open(b.auth)
	return nil
}

// openDataDir starts a child Redis and chooses the tier beside it, if the settings call for them.
func (b *Broker) openDataDir(ctx context.Context) (err error) {
	b.child, err = datadir.ChooseRedis(ctx, &b.cfg, datadir.Options{
		Log: b.log, ChildLog: func() *slog.Logger { return b.log.With(componentKey, "redis") }, Out: b.opt.Out,
		Progress: func(text string) { b.childLoad.note(text, time.Now(), b.log) },
	})
	if err != nil {
		return err
	}
	if warning := b.cfg.MemoryWarning(b.child != nil); warning != "" {
		b.log.Warn(warning)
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
	if b.cfg.Redis.Peers.Enabled() {
		return b.joinPeers(ctx)
	}
	return nil
}

// KafkaAddr returns the host:port of the default Kafka listener, for clients on this machine.
func (b *Broker) KafkaAddr() string { return localAddress(b.ports.kafka[0].socket) }

// HTTPAddr returns the host:port of the HTTP listener, for clients on this machine.
func (b *Broker) HTTPAddr() string { return localAddress(b.ports.http) }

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
		b.metrics.Process.Up(false)
		if b.child != nil {
			b.child.BeginStop(time.Now())
		}

		ctx, cancel := context.WithTimeout(context.Background(), b.shutdownTimeout())
		defer cancel()
		if p := b.current(); p != nil {
			p.drain(ctx)
			p.losses.flush(ctx)
			if p.worker != nil {
				p.worker.writeLastRecoveryFile(ctx)
			}
		}
		b.cancel()
		b.http.server.Shutdown(ctx)
		b.ports.close()
		b.running.Wait()
		if p := b.current(); p != nil {
			p.close()
		}
		b.stopRedis()
		b.audit.Close()
		_ = b.yielder.Close()
	})
}

func (b *Broker) stopRedis() {
	if b.member != nil {
		b.member.Stop()
	}
	datadir.StopChild(b.child, b.log)
}

// serve connects to Redis, however long that takes, and starts serving clients.
func (b *Broker) serve(ctx context.Context) error {
	if b.probes != nil {
		if err := b.awaitSharedDirectory(ctx); err != nil {
			return err
		}
	}
	p, err := b.connectWithRetry(ctx)
	if err != nil {
		return err
	}
	if b.child != nil {
		datadir.RecordSettings(b.child.Dir(), b.opt.Values)
	}
	if b.child != nil && b.member == nil {
		datadir.RecordStore(b.child.Dir(), &b.cfg)
	}

	p.users.GuardAgainstRewinds(p.mayLackSavedUsers)
	b.auth.users.Store(p.users)
	b.parts.Store(p)
	p.run(ctx)
	if b.disk != nil {
		b.running.Go(func() { diskWatch{b.disk, b.child, p.wakeWorker, b.log}.run(ctx) })
	}
	b.http.runCatalog(ctx, p.redis)
	if p.rewind != nil {
		if err := b.awaitComparison(ctx, p); err != nil {
			return err
		}
	}
	p.createInitialUsers(ctx, b.auth.initial)
	b.auth.followUsers(ctx, b.ports.useSASL())
	if err := p.declareTopics(ctx); err != nil {
		return err
	}
	if err := p.join(ctx); err != nil {
		return err
	}
	b.auth.checkAccounts(ctx, p)
	b.http.runConsole(ctx, p)
	b.state.set(reasonStarting, "")
	if p.kafka == nil {
		return b.runWorkerOnly(ctx)
	}
	b.metrics.Process.Up(true)
	for _, l := range b.ports.kafka {
		b.ports.serveKafka(ctx, l, p.kafka.server, b.auth)
	}
	close(b.ready)
	return nil
}

// runWorkerOnly marks a process without a broker as ready, and blocks until ctx ends.
func (b *Broker) runWorkerOnly(ctx context.Context) error {
	b.log.Info("storage worker runs", "http", b.ports.http.Addr().String(), "redis", backend.RedisAddress(b.cfg.Messages),
		"version", b.opt.Version)
	close(b.ready)
	<-ctx.Done()
	return nil
}

// connectWithRetry opens the parts, until that succeeds or fails permanently.
func (b *Broker) connectWithRetry(ctx context.Context) (*parts, error) {
	backoff := wait.Backoff{First: 100 * time.Millisecond, Max: 2 * time.Second}
	for {
		p := newParts(b.process, b.objectStore)
		err := p.open(ctx, b.ports.endpoints(), b.lossCheck)
		if err == nil {
			b.state.set(reasonRedis, "")
			return p, nil
		}
		p.closePartial()

		// A recovery needs the members' Redis servers, so members also keep running while one is under way.
		needsRecovery := errors.Is(err, errLost) || errors.Is(err, metadata.ErrRecovering)
		awaitsRecovery := b.member != nil && needsRecovery
		if ctx.Err() != nil || !(isTransient(err) || awaitsRecovery) {
			return nil, err
		}
		if awaitsRecovery {
			b.reportAwaitingRecovery(err)
		} else {
			b.reportWaiting(err)
		}
		if !backoff.Sleep(ctx) {
			return nil, ctx.Err()
		}
	}
}

// reportWaiting shows in /readyz why the parts cannot be opened yet, and logs the first such reason.
func (b *Broker) reportWaiting(err error) {
	const check = "Check that it is running and that korvet.redis.uri is correct"
	reason := "Redis is unreachable: " + err.Error()
	message := "Redis does not answer; clients are served as soon as it does. " + check
	if unverified, ok := errors.AsType[*unverifiedLossError](err); ok {
		reason = unverified.Error()
		message = "Redis is empty, and the object store cannot be checked for tables to recover; " +
			"clients are served as soon as the store responds"
	} else if b.cfg.Redis.Peers.Enabled() {
		message = "the cluster has no usable primary; work begins as soon as it has"
	} else if !b.cfg.Broker.Enabled {
		message = "Redis does not answer; the storage worker starts as soon as it does. " + check
	}
	first := b.state.set(reasonRedis, reason)
	if first && b.member == nil { // a member logs the cause itself
		b.log.Error(message, "error", err)
	}
}

// reportAwaitingRecovery shows in /readyz that a member's cluster must be recovered, and logs that once.
func (b *Broker) reportAwaitingRecovery(err error) {
	b.state.set(reasonRedis, err.Error())
	b.lossLogged.Do(func() {
		b.log.Error("clients are served as soon as the cluster is recovered; keep the machines running", "error", err)
	})
}

// current returns the parts, or nil until Redis was reached.
func (b *Broker) current() *parts { return b.parts.Load() }

// shutdownTimeout is short for a halted process, which cannot release anything in Redis.
func (b *Broker) shutdownTimeout() time.Duration {
	if p := b.current(); p != nil && p.guards.halt.Err() != nil {
		return min(b.cfg.Broker.ShutdownTimeout, haltedPoll)
	}
	return b.cfg.Broker.ShutdownTimeout
}

// L0Bytes returns the size of all L0 objects.
func (b *Broker) L0Bytes() int64 {
	if p := b.current(); p != nil && p.shared != nil {
		return p.shared.backlog.Stored()
	}
	return 0
}
