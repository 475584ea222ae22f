package metadata

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// Options holds a Store's settings and dependencies.
type Options struct {
	Namespace string // prefix of every key, without a colon
	BrokerID  int32
	Host      string // advertised to clients, like Port
	Port      int32
	Listeners map[string]Endpoint
	OwnHosts  int // how many listeners advertise a host that is known to be this machine
	// Tables is the parent directory of new tables: korvet.storage.remote.path and the namespace, without a trailing
	// slash. If it is empty, this process creates no tables.
	Tables    string
	CreatedBy string // name and version of the program, recorded in a new namespace
	// NoBroker is for a process that is not a broker: it does not register, and its heartbeats only read.
	NoBroker bool

	Timeout   time.Duration // bounds each Redis call
	Heartbeat time.Duration // heartbeat interval; 2 s by default
	Stale     time.Duration // a broker without a heartbeat for this long counts as dead; 6 s by default

	// AwaitCatchUp, if set, is called before a topic is created or altered or gets a table. It returns once Redis cannot
	// have forgotten anything of that name that the object store knows, or else ErrUnavailable.
	AwaitCatchUp func(ctx context.Context, topic string) error
	// IsViewName, if set, reports whether an SQL view has a name, which only that view's own table may then get.
	IsViewName func(ctx context.Context, name string) (bool, error)
	// CaughtUp, if set, reports whether Redis has been compared with the object store. AwaitCatchUp does not wait for a
	// store that is down.
	CaughtUp func() bool
	// OnStandby, if set, reports whether this broker should leave its partitions and groups to others.
	OnStandby func() bool
	// LosslessFailover says that a new Redis primary has every confirmed heartbeat, as in a replicated cluster.
	LosslessFailover bool
	// LogServers, if set, identifies the Redis servers that hold the logs now.
	LogServers func() string
	// RedisRun, if set, names the period in which Redis has kept every write. Heartbeats carry it for UncleanStop.
	RedisRun func() string
	// Safeguards, if set, returns what heartbeats carry for korvet doctor.
	Safeguards func() *Safeguards

	Schema *topicconfig.Schema
	Log    *slog.Logger
	Random io.Reader        // crypto/rand by default
	Now    func() time.Time // time.Now by default; only differences are used
}

func (o *Options) setDefaults() {
	o.Heartbeat = cmp.Or(o.Heartbeat, 2*time.Second)
	o.Stale = cmp.Or(o.Stale, 6*time.Second)
	if o.Random == nil {
		o.Random = rand.Reader
	}
	if o.LogServers == nil {
		o.LogServers = func() string { return "" }
	}
	if o.RedisRun == nil {
		o.RedisRun = func() string { return "" }
	}
	if o.Safeguards == nil {
		o.Safeguards = func() *Safeguards { return nil }
	}
	if o.IsViewName == nil {
		o.IsViewName = func(context.Context, string) (bool, error) { return false, nil }
	}
	if o.AwaitCatchUp == nil {
		o.AwaitCatchUp = func(context.Context, string) error { return nil }
	}
	if o.CaughtUp == nil {
		o.CaughtUp = func() bool { return true }
	}
	if o.OnStandby == nil {
		o.OnStandby = func() bool { return false }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
}

// Store opens the parts of the cluster's metadata and refreshes their caches with each heartbeat. The Store and its
// parts are safe for concurrent use.
type Store struct {
	Cluster   *Cluster
	Topics    *Topics
	Configs   *Configs
	Tables    *TableRegistry
	Deletions *Deletions
	Confirmed *Confirmed

	opt          Options
	conn         *conn
	installation *installationWatcher
}

// Open claims or checks the namespace and loads the metadata. It refuses a namespace that holds foreign data or a newer
// storage format. A broker must call Join next. The caller keeps ownership of the client.
func Open(ctx context.Context, client rueidis.Client, opt Options) (*Store, error) {
	opt.setDefaults()
	proposedID, err := newClusterID(opt.Random)
	if err != nil {
		return nil, err
	}
	clusterID, err := Claim(ctx, client, opt.Namespace, proposedID, opt.CreatedBy)
	if err != nil {
		return nil, err
	}
	conn := newConn(client, opt)
	cache := newTopicCache(conn, opt)
	s := &Store{opt: opt, conn: conn, installation: newInstallationWatcher(conn, clusterID, opt)}
	s.Cluster = newCluster(conn, cache, clusterID, opt)
	s.Configs = newConfigs(conn, cache, opt)
	s.Deletions = newDeletions(conn, cache, opt)
	s.Tables = newTableRegistry(conn, cache, s.Deletions, opt)
	s.Topics = newTopics(conn, cache, s.Deletions, s.Tables, opt)
	s.Confirmed = newConfirmed(conn, cache, s.Configs, s.Tables)
	if err := s.Cluster.identify(ctx); err != nil {
		return nil, err
	}
	if err := s.Heartbeat(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

// Join registers this broker, so that the others place partitions and groups on it. Call it when clients can be served.
// It returns the errors of Heartbeat; after ErrUnavailable, a later heartbeat registers the broker.
func (s *Store) Join(ctx context.Context) error {
	if s.opt.NoBroker {
		return nil
	}

	s.Cluster.joined.Store(true)
	err := s.Heartbeat(ctx)

	// Only a heartbeat gives a broker its standing, so it is not judged before the first one has ended.
	s.Cluster.introduced.Store(true)
	s.Cluster.checkStanding()
	return err
}

// Schema returns the schema that validates and resolves topic settings.
func (s *Store) Schema() *topicconfig.Schema { return s.opt.Schema }

// Format returns the installation's storage format as of the last heartbeat.
func (s *Store) Format() int { return s.installation.currentFormat() }

// Healthy reports whether the last heartbeat succeeded. In a Redis Cluster, one responding shard is enough.
func (s *Store) Healthy() bool { return s.conn.healthy.Load() }

// Run sends heartbeats, and logs when they start and stop failing. It returns nil when ctx ends, ErrSuperseded when a
// newer broker has registered under this id, and ErrNewerFormat when the installation was upgraded beyond this version.
func (s *Store) Run(ctx context.Context) error {
	if !s.opt.NoBroker {
		go s.Cluster.watchPauses(ctx)
		go s.Cluster.watchStandby(ctx)
	}
	tick := time.NewTicker(s.opt.Heartbeat)
	defer tick.Stop()
	for succeeded, hurrying := s.Healthy(), false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		err := s.Heartbeat(ctx)
		switch {
		case errors.Is(err, ErrSuperseded), errors.Is(err, ErrNewerFormat):
			return err
		case ctx.Err() != nil:
			return nil
		case err != nil && succeeded:
			s.opt.Log.Warn("metadata store does not respond: serving cached metadata", "error", err)
		case err == nil && !succeeded:
			s.opt.Log.Info("metadata store responds again")
		}
		hurry := err != nil || s.Cluster.CutOff()
		if hurry != hurrying {
			tick.Reset(s.heartbeatInterval(hurry))
		}
		succeeded, hurrying = err == nil, hurry
	}
}

// heartbeatInterval is shorter during an outage, so that brokers return soon after Redis does.
func (s *Store) heartbeatInterval(outage bool) time.Duration {
	if outage {
		return min(s.opt.Heartbeat, 500*time.Millisecond)
	}
	return s.opt.Heartbeat
}

// Heartbeat refreshes every cache and, after Join, renews this broker's registration. Errors: ErrSuperseded,
// ErrNewerFormat, ErrUnavailable.
func (s *Store) Heartbeat(ctx context.Context) error {
	sharded := isCluster(s.conn.redis)
	steps := []func(context.Context) error{s.installation.check, s.Configs.refresh, s.Topics.RefreshTopics, s.Tables.refresh}
	renew := func(ctx context.Context) error { return s.Cluster.sendHeartbeat(ctx, s.Format()) }
	switch {
	case s.opt.NoBroker:
	case !s.Cluster.joined.Load():
		steps = append(steps, func(ctx context.Context) error { return s.Cluster.readNodes(ctx, s.opt.Now()) })
	case sharded: // the installation marker's shard must not delay the heartbeat
		steps = slices.Insert(steps, 0, renew)
	default: // check the installation marker first, so that nothing is written to a Redis that was flushed
		steps = slices.Insert(steps, 1, renew)
	}
	var err error
	healthy := false
	for _, step := range steps {
		failure := step(ctx)
		// In a Redis Cluster each step has its own shard, and one that is down must not stop the others.
		if failure != nil && (!sharded || !errors.Is(failure, ErrUnavailable)) {
			err, healthy = failure, false
			break
		}
		err, healthy = cmp.Or(err, failure), healthy || failure == nil
	}
	s.conn.healthy.Store(healthy)
	s.Cluster.notify()
	return err
}
