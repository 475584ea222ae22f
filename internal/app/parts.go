package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/operations/recovery/crash"
	"github.com/korvet-io/korvet/internal/operations/recovery/rewind"
	"github.com/korvet-io/korvet/internal/operations/tiermove"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/live"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/pressure/followerpace"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/segmentevents"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/deletion"
)

// parts holds the components that are created once Redis is reachable, and that both a broker and a worker use.
type parts struct {
	*process
	objectStore *storeHealth
	effective   atomic.Pointer[config.Config] // the settings with dynamic changes applied

	kafka  *kafkaRole  // nil in a standalone worker
	worker *workerRole // nil: no storage worker runs in this process

	redis      rueidis.Client // for metadata
	messages   rueidis.Client // nil if the Redis for metadata also holds the messages
	localStore *redisstream.Store
	replicas   *redisio.Replicas // nil: appends wait for neither replicas nor the AOF
	guards     *guards
	follower   *tiermove.Follower
	refusals   *refusals
	losses     *lossRecorder
	crashes    *crash.Detector
	memory     *pressure.Shards
	members    *memberWatch

	followerHelp atomic.Pointer[followerpace.Decision] // nil except in a broker of a replicated cluster

	store      *metadata.Store
	schemas    *schemastore.Store
	shareStore *sharestore.Store
	users      *users.Store
	views      *views.Store
	acls       *acl.Authorizer // nil: ACLs are off
	quotas     *quota.Manager  // nil without a broker

	logs         *partition.Manager
	owner        *ownerLock
	dictionaries *dictionary.Registry
	activity     *activity.Reporter
	publisher    *segmentevents.Publisher
	deletions    *deletion.Finisher

	// These are nil without a remote tier.
	tier        *remote.Tier
	reader      *remote.Reader
	provisioner *remote.Provisioner
	shared      *sharedStore
	rewind      *rewind.Watcher
	tableAhead  atomic.Bool // see restoreSettings
	live        *live.Tables

	declaring    atomic.Bool // declared topics or their tables are still to be created
	alwaysServed bool        // see metadata.Installation
}

func newParts(shared *process, objectStore *storeHealth) *parts {
	p := &parts{process: shared, objectStore: objectStore, members: newMemberWatch(shared)}
	p.losses = newLossRecorder(p.log, p.cfg.Broker.StaleAfter)
	p.effective.Store(&p.cfg)
	return p
}

func isTransient(err error) bool {
	if _, unknown := errors.AsType[*unverifiedLossError](err); unknown {
		return true
	}
	return backend.Transient(err)
}

// open makes one attempt to open all components. After an error the caller calls closePartial.
func (p *parts) open(ctx context.Context, listeners map[string]metadata.Endpoint, check *lossCheck) error {
	schema, err := backend.TopicSchema(&p.cfg)
	if err != nil {
		return err
	}
	p.guards, err = newGuards(p.process, check, p.losses)
	if err != nil {
		return err
	}
	p.redis, err = p.metadataRedis(ctx)
	if err != nil {
		return err
	}
	check.warnOfSnapshot(ctx, p.log)
	if err := p.refuseVolatile(ctx, p.cfg.Redis, p.redis); err != nil {
		return err
	}
	if err := p.openFollower(ctx); err != nil {
		return err
	}
	if err := check.checkAtStart(ctx, p.redis, "metadata"); err != nil {
		return err
	}
	if err := p.raiseOldFormat(ctx); err != nil {
		return err
	}
	p.views = views.NewStore(p.redis, views.Options{
		Namespace: p.cfg.Namespace, Timeout: metadataTimeout(&p.cfg), Log: p.log.With(componentKey, "metadata"),
	})
	metadataOptions := p.metadataOptions(schema, listeners)
	metadataOptions.OnStandby = p.onStandby
	metadataOptions.LosslessFailover = p.cfg.Redis.Peers.Enabled()
	metadataOptions.LogServers = func() string { return p.logs.Servers() }
	metadataOptions.RedisRun = func() string { return p.crashes.RedisRun() }
	metadataOptions.Safeguards = p.safeguards
	metadataOptions.IsViewName = p.isViewName
	p.rewind = p.newRewindWatcher()
	if p.rewind != nil {
		metadataOptions.AwaitCatchUp = p.rewind.AwaitTopic
		metadataOptions.CaughtUp = p.rewind.Compared
	}
	p.store, err = metadata.Open(ctx, p.redis, metadataOptions)
	if err != nil {
		return fmt.Errorf("open metadata: %w", err)
	}
	installation, err := metadata.ReadInstallation(ctx, p.redis, p.cfg.Namespace)
	if err != nil {
		return err
	}
	isNew := installation.Generation == ""
	p.alwaysServed = installation.AlwaysServed

	p.losses.store.Store(p.store)
	if err := p.guards.arm(ctx, p.guards.metadata, p.redis); err != nil {
		return err
	}
	p.guards.awaitSweep(ctx, p.redis)
	if err := p.guards.checkMessages(ctx, p.store.Cluster.ID()); err != nil {
		return backend.MessagesError(err)
	}
	options, err := backend.StreamOptions(p.cfg.Messages, p.cfg.Storage)
	if err != nil {
		return err
	}
	options.Guard = p.guards.messages.Guard
	options.Durability.OnRewind = p.losses.redisRewound
	if err := p.openShareStore(); err != nil {
		return err
	}
	if err := p.openRemote(ctx); err != nil {
		return err
	}
	p.openSchemas()
	p.markSchemaServer(ctx, isNew)
	p.openLogs(options)
	p.crashes = p.newCrashDetector()
	p.openMemory()
	p.live = p.newLiveTables()
	if p.cfg.Storage.Worker.Enabled {
		p.worker = newWorkerRole(p)
	}
	p.countReplicas(ctx)
	p.users = backend.NewUserStore(p.redis, &p.cfg, p.log.With(componentKey, "metadata"))
	p.deletions = deletion.New(p.store.Deletions, p.logs, p.workerLog())
	p.deletions.Hold = p.store.Tables.Held
	p.deletions.AfterTables(p.confirmedTables(), p.objects())
	p.openAccess()
	if p.cfg.Broker.Enabled {
		p.kafka = newKafkaRole(p, schema)
	}
	p.store.Configs.OnChange(p.applyDynamicSettings)
	return nil
}

// openLogs creates the partition manager and the storage components. It sends no request to Redis.
func (p *parts) openLogs(options redisio.Options) {
	self := p.store.Cluster.Self()
	owner := ownerName(self)
	if p.cfg.Broker.Enabled {
		p.owner = p.lockOwner(p.store.Cluster.ID(), self.ID, owner)
	}
	log := p.log.With(componentKey, "redisstream")
	p.localStore = redisstream.NewStore(redisio.Open(options, log))
	p.replicas = redisio.NewReplicas(p.localStore.Client)
	if p.tier != nil {
		p.reader = remote.NewReader(p.tier, p.readerSettings(), p.metrics.Remote.IndexCache)
		p.provisioner = remote.NewProvisioner(p.tier, p.confirmedTables(), copySettings(&p.cfg).JSON, p.workerLog())
	}
	p.refusals = &refusals{log: p.log, now: time.Now, count: p.metrics.Pressure.WriteRefused, full: p.wakeWorker}
	p.dictionaries = dictionary.New(dictionary.NewSettings(&p.cfg), dictionary.Dependencies{
		Store: dictionary.RedisStore{Local: p.localStore}, Observer: p.metrics.Dictionaries,
		Log: p.log.With(componentKey, "dictionary"), Now: time.Now,
		Alive: func(topic, id string) bool { return topicExists(p.store, topic, id) },
	})
	d := partition.Dependencies{
		LocalStore: p.localStore, Dictionaries: p.dictionaries, Log: p.log.With(componentKey, "partition"),
		Topics: partitionTopics{p}, Cluster: partitionCluster{p.store, p.owner}, Observer: partitionObserver{p},
	}
	if p.owner != nil {
		d.EpochMemory = p.owner.epoch
	}
	if p.replicas != nil {
		d.Replicas = p.replicas
	}
	if p.tier != nil {
		p.shared = p.openShared()
		d.Remote, d.L0 = p.reader, p.shared
		d.NotRewound = func(stream string) bool { return p.redisIsProven(context.Background(), stream) }
	}
	p.logs = partition.NewManager(partitionSettings(&p.cfg, owner), d)
	p.activity = activity.NewReporter(activity.RedisStream{Client: p.localStore.Client}, p.cfg.Namespace, owner)
	p.publisher = p.newPublisher()
}

// metadataRedis connects to the Redis for metadata and checks that its settings are safe for korvet's data.
func (p *parts) metadataRedis(ctx context.Context) (rueidis.Client, error) {
	client, err := backend.AdjustedClient(p.cfg.Redis, func(o *redisconn.Options) {
		o.Guard = p.guards.metadata.Guard
		o.Durability.OnRewind = p.losses.redisRewound
	})
	if err != nil {
		return nil, err
	}
	if err := metadata.CheckServer(ctx, client, p.cfg.Namespace, "metadata",
		p.log.With(componentKey, "metadata")); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

// lockOwner takes the lock file that proves that earlier brokers on this machine have stopped. If that fails, it
// returns nil, and the broker waits for their leases to expire.
func (p *parts) lockOwner(cluster string, id int32, owner string) *ownerLock {
	l, err := lockOwnerInAny(lockDirs(p.opt.LockDir, &p.cfg), cluster, id, owner)
	if err == nil {
		return l
	}
	p.log.Info("cannot determine whether the previous broker with this id has stopped: "+
		"waiting for its leases to expire", "reason", err)
	return nil
}

// run starts the background tasks that need no place in the cluster. They run until ctx ends.
func (p *parts) run(ctx context.Context) {
	p.running.Go(func() {
		if err := p.store.Run(ctx); err != nil {
			p.fail(explainSuperseded(err))
		}
	})
	p.runAccess(ctx)
	p.running.Go(func() { p.views.Run(ctx) })
	p.running.Go(func() { p.guards.watch(ctx) })
	p.running.Go(func() { p.followPlacement(ctx) })
	p.running.Go(func() { p.losses.run(ctx, p.logs, p.localStore.Identity) })
	p.running.Go(func() { p.recordLossyElections(ctx) })
	p.running.Go(func() { p.watchClock(ctx) })
	p.running.Go(func() { p.deletions.Run(ctx, cleanupInterval) })
	p.running.Go(func() { p.runExpiry(ctx, cleanupInterval) })
	p.runMemory(ctx)
	if p.live != nil {
		p.running.Go(func() { p.live.Run(ctx) })
	}
}

// join enters the cluster and starts the roles, which run until ctx ends. The other brokers send clients here at once.
func (p *parts) join(ctx context.Context) error {
	p.checkPredecessor(ctx)
	err := p.store.Join(ctx)
	if err != nil && !errors.Is(err, metadata.ErrUnavailable) { // the heartbeats report and outlast an outage
		return explainSuperseded(err)
	}
	if p.worker != nil {
		p.worker.run(ctx)
		p.running.Go(func() { p.pinRetention(ctx) })
	}
	if p.kafka != nil {
		// The registration is the trace of a power failure, even of one in the first second. After an error, Redis still
		// syncs it by itself.
		if p.cfg.Redis.ChildServer != nil {
			_ = redisconn.Sync(ctx, p.redis)
		}
		p.crashes.NoteStart()
		p.running.Go(func() { p.crashes.Run(ctx) })
		p.running.Go(func() { p.drainAuditQueue(ctx) })
		p.kafka.run(ctx)
	}
	p.runShared(ctx)

	// A move that finished during this start could not see the process yet.
	p.running.Go(func() { _ = p.stopIfWrongStore(p.follower.Check(ctx)) })
	return nil
}

// explainSuperseded adds the remedy to metadata.ErrSuperseded, and returns other errors unchanged.
func explainSuperseded(err error) error {
	if !errors.Is(err, metadata.ErrSuperseded) {
		return err
	}
	return fmt.Errorf("stopping, because another broker was started with the same korvet.broker.id; "+
		"give each broker its own: %w", err)
}

// drain completes the requests in flight and releases the partitions.
func (p *parts) drain(ctx context.Context) {
	began := time.Now()
	if p.kafka != nil {
		p.markStop(ctx)
		p.kafka.drain(ctx)
	}
	if err := p.logs.Close(ctx); err != nil {
		p.log.Warn("stopping: some partitions were not released; other brokers take over when their leases expire",
			"error", err)
	}
	p.leave(ctx, began)
}

// close closes all connections. It is called after drain.
func (p *parts) close() {
	if p.kafka != nil {
		p.kafka.shares.dispatch.Close()
	}
	if p.messages != nil {
		p.messages.Close()
	}
	if p.shared != nil {
		p.shared.Close()
	}
	if p.replicas != nil {
		p.replicas.Close()
	}
	p.localStore.Close()
	p.redis.Close()
	p.owner.release()
}

// closePartial closes what open created before it failed.
func (p *parts) closePartial() {
	if p.messages != nil {
		p.messages.Close()
	}
	if p.redis != nil {
		p.redis.Close()
	}
	p.owner.release()
}

func (p *parts) isViewName(ctx context.Context, name string) (bool, error) {
	all, err := p.views.Current(ctx)
	return all[name] != nil, err
}

// topicNamed returns a topic from the metadata cache, or nil.
func topicNamed(store *metadata.Store, name string) *metadata.Topic {
	all := store.Topics.All()
	i, found := slices.BinarySearchFunc(all, name, func(t *metadata.Topic, name string) int {
		return cmp.Compare(t.Name, name)
	})
	if !found {
		return nil
	}
	return all[i]
}

// topicExists reports whether a topic incarnation is in the metadata cache.
func topicExists(store *metadata.Store, topic, id string) bool {
	t := topicNamed(store, topic)
	return t != nil && partition.Ref{ID: t.ID}.TopicID() == id
}
