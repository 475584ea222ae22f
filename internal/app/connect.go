package app

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/rewind"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/backup"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/kafka/api"
	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/schema/validation"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/segmentevents"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/deletion"
)

// parts holds the components that are created once Redis is reachable.
type parts struct {
	redis        rueidis.Client // metadata
	store        *metadata.Store
	localStore   *redisstream.Store
	replicas     *redisio.Replicas // nil: appends wait for neither replicas nor the AOF
	logs         *partition.Manager
	tier         *remote.Tier // nil: there is no remote tier
	shared       *sharedStore // nil without a remote tier
	dictionaries *dictionary.Registry
	schemas      *schemastore.Store
	groups       *groupcoord.Coordinator
	transactions *txncoord.Coordinator
	shares       shareParts
	handler      *api.API
	activity     *activity.Reporter
	publisher    *segmentevents.Publisher
	deletions    *deletion.Finisher
	announcer    *segmentevents.Announcer // nil: there is no remote tier, or no storage worker here
	storage      *worker.Storage          // nil: no storage worker runs in this process
	server       *server.Server
	acls         *acl.Authorizer // nil: ACLs are off
	quotas       *quota.Manager  // nil without a broker
	owner        *ownerLock
	guards       *guards
	rewind       *rewind.Watcher // nil without a remote tier
	backup       *backup.Writer  // nil: this process never writes the backup
	refusals     *refusals
	losses       *lossRecorder
	memory       *pressure.Shards
	reports      *memoryReports
	tiering      tiering
	reader       *remote.Reader                // nil: there is no remote tier
	effective    atomic.Pointer[config.Config] // the settings with dynamic changes applied
}

func isTransient(err error) bool {
	if _, unknown := errors.AsType[*unverifiedLossError](err); unknown {
		return true
	}
	return backend.Transient(err)
}

// connect makes one attempt to open all components. After an error it closes those that it opened.
func (b *Broker) connect(ctx context.Context) (p *parts, err error) {
	schema, err := backend.TopicSchema(&b.cfg)
	if err != nil {
		return nil, err
	}
	p = &parts{losses: newLossRecorder(b.log, b.cfg.Broker.StaleAfter)}
	p.effective.Store(&b.cfg)
	opened := p // an early return sets p to nil
	defer func() {
		if err != nil {
			opened.closePartial()
		}
	}()
	if p.guards, err = b.newGuards(); err != nil {
		return nil, err
	}
	if p.redis, err = b.metadataRedis(ctx, p); err != nil {
		return nil, err
	}
	if err = b.checkForDataLoss(ctx, p.redis, "metadata"); err != nil {
		return nil, err
	}
	metadataOptions := b.metadataOptions(schema)
	p.rewind = b.newRewindWatcher(p)
	if p.rewind != nil {
		metadataOptions.AwaitCatchUp = p.rewind.AwaitTopic
	}
	if p.store, err = metadata.Open(ctx, p.redis, metadataOptions); err != nil {
		return nil, fmt.Errorf("open metadata: %w", err)
	}
	isNew := b.isNewInstallation(ctx, p)
	p.losses.store.Store(p.store)
	if err = b.armGuard(ctx, p.guards, p.guards.metadata, p.redis); err != nil {
		return nil, err
	}
	if err = b.checkDefaultLayouts(ctx, p.store); err != nil {
		return nil, err
	}
	if err = b.checkMessages(ctx, p.guards, p.store.Cluster.ID()); err != nil {
		return nil, backend.MessagesError(err)
	}
	options, err := backend.StreamOptions(b.cfg.Messages, b.cfg.Storage)
	if err != nil {
		return nil, err
	}
	options.Guard = p.guards.messages.Guard
	options.Durability.OnRewind = p.losses.redisRewound
	if err = b.openShareStore(p); err != nil {
		return nil, err
	}
	if err = b.openRemote(ctx, p); err != nil {
		return nil, err
	}
	b.openSchemas(p)
	b.markSchemaServer(ctx, p, isNew)
	b.openLogs(p, options)
	p.countReplicas(ctx)
	b.users.Store(direct.NewUserStore(p.redis, &b.cfg, b.log.With(componentKey, "metadata")))
	p.deletions = deletion.New(p.store.Deletions, p.logs, b.workerLog())
	p.deletions.AfterTables(p.store.Tables, p.objects())
	b.openAccess(p)
	b.openBackup(p)
	if b.cfg.Broker.Enabled {
		b.openServer(p, schema)
	}
	p.store.Configs.OnChange(func() { b.applyDynamicSettings(p) })
	return p, nil
}

// openServer creates the components that serve Kafka clients.
func (b *Broker) openServer(p *parts, schema *topicconfig.Schema) {
	b.openGroups(p)
	p.handler = api.New(api.Deps{
		Logs: reportedLogs{p.logs, p.activity}, Tier: p.tiering, Groups: p.groups, Offsets: p.groups,
		GroupAdmin: groupAdmin{p.groups, &p.shares}, Configs: p.store.Configs, Loggers: loggersOf(b.log),
		Topics: topics{p.store.Topics, p.wakeWorker}, Cluster: p.store.Cluster, Epochs: p.logs, Schema: schema,
		ACLs: p.acls, Quotas: p.quotas, Txns: b.openTransactions(p), Shares: b.openShareGroups(p),
		Users: b.users.Load(), Now: time.Now, Random: rand.Reader, Log: b.log.With(componentKey, "api"),
		Metrics: b.metrics, Validator: validation.New(p.schemas, b.metrics), Replicas: p.knownReplicas,
	}, b.apiSettings())
	p.server = server.New(server.Options{
		Handler: p.handler, Responses: p.handler.FetchMemory(), Settings: server.NewSettings(&b.cfg),
		Log: b.log.With(componentKey, "server"), Metrics: b.metrics, Now: time.Now,
	})
}

// openLogs creates the partition manager and the storage components. It sends no request to Redis.
func (b *Broker) openLogs(p *parts, options redisio.Options) {
	self := p.store.Cluster.Self()
	owner := ownerName(self)
	if b.cfg.Broker.Enabled {
		p.owner = b.lockOwner(p.store.Cluster.ID(), self.ID, owner)
	}
	log := b.log.With(componentKey, "redisstream")
	p.localStore = redisstream.NewStore(redisio.Open(options, log))
	p.replicas = redisio.NewReplicas(p.localStore.Client)
	if p.tier != nil {
		p.reader = remote.NewReader(p.tier, b.readerSettings(), b.metrics.IndexCache)
	}
	p.refusals = &refusals{log: b.log, now: time.Now, count: b.metrics.WriteRefused, full: p.wakeWorker}
	p.dictionaries = dictionary.New(dictionary.NewSettings(&b.cfg), dictionary.Dependencies{
		Store: dictionary.RedisStore{Local: p.localStore}, Observer: observer{b.metrics, p.refusals},
		Log: b.log.With(componentKey, "dictionary"), Now: time.Now,
		Alive: func(topic, id string) bool { return topicExists(p.store, topic, id) },
	})
	d := partition.Dependencies{
		Dictionaries:     p.dictionaries,
		LocalStore:       p.localStore,
		Observer:         observer{b.metrics, p.refusals},
		OnLogStartRaised: p.logStartRaised,
		Placement:        p.placement,
		Log:              b.log.With(componentKey, "partition"),
		OwnerDead:        p.owner.isGone,
		OnLoss:           p.losses.recordsLost,
		MinReplicas:      func(ref partition.Ref) int { return minReplicas(p.store, ref) },
	}
	if p.replicas != nil {
		d.Replicas = p.replicas
	}
	if p.tier != nil {
		p.shared = b.openShared(p)
		d.Remote, d.L0 = p.reader, p.shared
		d.Held = func(ref partition.Ref) bool { return p.rewind.Held(ref.Topic) }
	}
	d.Tiered = func(ref partition.Ref) bool { return p.store.Tables.TableMayHave(ref.ID, ref.Partition) }
	d.Compacted = func(ref partition.Ref) bool {
		t := topicNamed(p.store, ref.Topic)
		return t != nil && t.ID == ref.ID && t.Config.CompactsInTable()
	}
	d.Mirrored = func(ref partition.Ref) bool {
		t := topicNamed(p.store, ref.Topic)
		return t != nil && t.ID == ref.ID && t.Config.Mirror
	}
	p.logs = partition.NewManager(b.partitionSettings(owner), d)
	b.openTiering(p)
	b.openStorage(p, owner)
}

// metadataRedis connects to the Redis for metadata and checks that its settings are safe for korvet's data.
func (b *Broker) metadataRedis(ctx context.Context, p *parts) (rueidis.Client, error) {
	client, err := backend.AdjustedClient(b.cfg.Redis, func(o *redisconn.Options) {
		o.Guard = p.guards.metadata.Guard
		o.Durability.OnRewind = p.losses.redisRewound
	})
	if err != nil {
		return nil, err
	}
	if err := metadata.CheckServer(ctx, client, b.cfg.Namespace, "metadata",
		b.log.With(componentKey, "metadata")); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

// checkMessages checks a Redis that holds messages only, and claims its namespace for the cluster.
func (b *Broker) checkMessages(ctx context.Context, g *guards, cluster string) error {
	if g.messages == g.metadata {
		return nil
	}
	client, err := backend.Client(b.cfg.Messages)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := metadata.CheckServer(ctx, client, b.cfg.Namespace, "messages",
		b.log.With(componentKey, "metadata")); err != nil {
		return err
	}
	if err := b.checkForDataLoss(ctx, client, "messages"); err != nil {
		return err
	}
	if err := metadata.ClaimMessages(ctx, client, b.cfg.Namespace, cluster, "korvet "+b.opt.Version); err != nil {
		return err
	}
	return b.armGuard(ctx, g, g.messages, client)
}

// lockOwner takes the lock file that proves that earlier brokers on this machine have stopped. If that fails, it
// returns nil, and the broker waits for their leases to expire.
func (b *Broker) lockOwner(cluster string, id int32, owner string) *ownerLock {
	dir, err := lockDir()
	if err == nil {
		var l *ownerLock
		if l, err = lockOwner(dir, cluster, id, owner); err == nil {
			return l
		}
	}
	b.log.Info("cannot determine whether the previous broker with this id has stopped: "+
		"waiting for its leases to expire", "reason", err)
	return nil
}

// drain completes the requests in flight and releases the partitions.
func (p *parts) drain(ctx context.Context, log *slog.Logger) {
	if p.server != nil {
		if err := p.store.Cluster.Resign(ctx); err != nil {
			log.Warn("stopping: clients were not redirected", "error", err)
		}
		p.groups.Close(ctx) // first, because members' requests stay in flight until their rebalance ends
		p.shares.dispatch.Drain()
		if err := p.server.Shutdown(ctx); err != nil {
			log.Warn("stopping: some requests were not answered in time", "error", err)
		}
	}
	if err := p.logs.Close(ctx); err != nil {
		log.Warn("stopping: some partitions were not released; other brokers take over when their leases expire",
			"error", err)
	}
	if err := p.store.Cluster.Leave(ctx); err != nil {
		log.Warn("stopping: other brokers were not notified", "error", err)
	}
}

// close closes all connections. It is called after drain.
func (p *parts) close() {
	p.shares.close()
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

// closePartial closes what connect opened before it failed.
func (p *parts) closePartial() {
	p.shares.close()
	if p.redis != nil {
		p.redis.Close()
	}
	p.owner.release()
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

// minReplicas returns a topic's min.insync.replicas from the metadata cache.
func minReplicas(store *metadata.Store, ref partition.Ref) int {
	if t := topicNamed(store, ref.Topic); t != nil && t.ID == ref.ID {
		return t.Config.MinInsyncReplicas
	}
	return 1
}

// topicNames lists the topics that exist, for metrics.
func (b *Broker) topicNames() []string {
	p := b.current()
	if p == nil {
		return nil
	}
	var names []string
	for _, t := range p.store.Topics.All() {
		names = append(names, t.Name)
	}
	return names
}

// observer forwards partition and dictionary events to the metrics.
type observer struct {
	m        *metrics.Metrics
	refusals *refusals
}

func (o observer) AppendDone(records, bytes int, took time.Duration, err error) {
	o.m.Appended(records, bytes, took, err)
	o.refusals.note(err)
}

func (o observer) ReadDone(tier string, bytes int, took time.Duration, err error) {
	o.m.Read(tier, bytes, took, err)
	if tier == partition.RemoteTier {
		o.m.RemoteRead(bytes, err)
	}
}

func (o observer) ValuesCompressed(p partition.Ref, plain, stored int) {
	o.m.ValuesCompressed(p.Topic, plain, stored)
}

func (o observer) ValueCorrupt(partition.Ref) { o.m.ValueCorrupt() }

func (o observer) DictionaryTrained(result string) { o.m.DictionaryTrained(result) }

func (o observer) Fenced(result string) { o.m.Fenced(result) }

func (o observer) Truncated(_ partition.Ref, records int64) { o.m.Truncated(records) }

// openPartitions lists the cached bounds of the partitions, for metrics.
func (b *Broker) openPartitions() []metrics.Partition {
	p := b.current()
	if p == nil {
		return nil
	}
	var list []metrics.Partition
	p.logs.EachKnownBounds(func(ref partition.Ref, ends partition.Bounds) {
		list = append(list, metrics.Partition{
			Topic: ref.Topic, Partition: ref.Partition, LogStart: ends.LogStart, LogEnd: ends.LogEnd,
		})
	})
	return list
}

// checkDefaultLayouts refuses to start with a default layout that the installation's format does not support.
func (b *Broker) checkDefaultLayouts(ctx context.Context, store *metadata.Store) error {
	for name, layout := range b.cfg.DefaultLayouts {
		if err := store.Require(topicconfig.Layouts); err != nil {
			return errors.Join(fmt.Errorf("%s=%s cannot be set yet: %w", name, layout, err), store.Cluster.Leave(ctx))
		}
	}
	return nil
}
