// Package config defines every setting of korvet in one table, with its name, type, default and description. Load reads
// them strictly from a file, the environment and flags, in rising precedence, into plain data. The package imports
// nothing else of korvet.
package config

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Bytes is a size in bytes. In text KB, MB and GB are powers of 1024.
type Bytes int64

// Config holds a broker's settings. Load fills and validates it.
type Config struct {
	Namespace    string // prefix of every Redis key
	Memory       Memory
	Broker       Broker
	Redis        Redis // metadata, and messages unless Messages differs
	Messages     Redis // korvet.storage.local.redis: the Redis that holds the streams
	Storage      Storage
	Groups       Groups
	Share        Share
	Streams      Streams
	Transactions Transactions
	ACL          ACL
	HTTP         HTTP
	Console      Console
	SQL          SQL
	Postgres     Postgres
	Login        Login
	Log          Log
	Audit        Audit
	Metrics      Metrics
	Backup       Backup
	Topics       []TopicPattern // in matching order
	Declared     Declared

	SchemaRegistry SchemaRegistry
	AllowAnonymous bool // other machines may use the ports that require no login
	RelativeToFile bool // the paths of the settings file were resolved against its folder
}

// Broker holds the settings of the Kafka listeners and request handling.
type Broker struct {
	Enabled        bool
	ID             int32
	Host           string
	Port           int // 0 picks a free one
	AdvertisedHost string
	AdvertisedPort int // 0 uses the listening port
	TLS            TLS
	SASL           SASL
	ExtraListeners []Listener

	MaxRequestBytes        Bytes
	MaxControlRequestBytes Bytes // for requests other than Produce
	MaxPendingBytes        Bytes // total of all connections; above it, sockets are not read
	ResumePendingBytes     Bytes // below it, reading resumes
	MaxConnections         int
	MaxConnectionsPerIP    int // 0: no limit
	ConnectionsMaxIdle     time.Duration
	FrameTimeout           time.Duration // for a client to finish sending a request
	ResponseQueueTimeout   time.Duration // for a client to read a response
	ShutdownTimeout        time.Duration // for requests in flight to complete

	FetchMaxWait           time.Duration // cap on the requested wait; 0 means none
	FetchMaxBytes          Bytes         // per response
	FetchPartitionMaxBytes Bytes         // cap on the requested size; 0 means none
	FetchSessions          int
	TailCacheBytes         Bytes

	ProduceTimeout            time.Duration // cap on the requested timeout; 0 means none
	ExplicitProduceTimeout    bool          // it is not the default
	MaxBatchRecords           int
	MaxBatchDecompressedBytes Bytes
	Explicit                  ExplicitLimits
	ProducerIDExpiration      time.Duration

	AutoCreateTopics  bool
	NumPartitions     int32
	MinInsyncReplicas int32

	LeaseDuration     time.Duration
	HeartbeatInterval time.Duration
	StaleAfter        time.Duration
}

// Groups holds the settings of consumer groups and committed offsets.
type Groups struct {
	RebalanceDelay time.Duration
	MinSession     time.Duration
	MaxSession     time.Duration
	MaxSize        int

	ConsumerSession    time.Duration
	ConsumerHeartbeat  time.Duration
	AssignmentInterval time.Duration
	Assignors          string // comma-separated
	Migration          string

	OffsetsRetentionMinutes int
	OffsetMetadataMaxBytes  int
	MaxMemberMetadataBytes  Bytes
	NativeInterval          time.Duration // 0 disables mirroring commits to stream groups
}

// Redis holds the connection settings of one Redis deployment.
type Redis struct {
	URI      string // if empty, Host and Port apply
	Host     string
	Port     int
	Username string
	Password string
	Cluster  bool
	Timeout  time.Duration
	Replicas int // of each primary; -1: count them

	Sentinel    RedisSentinel
	Peers       Peers
	TLS         RedisTLS
	Files       RedisFiles
	MinReplicas int // -1: a majority
	WaitAOF     bool
	Namespace   string // a copy of Config.Namespace

	CircuitBreaker      bool
	CircuitOpenDuration time.Duration

	// AllowVolatile accepts servers with neither an append-only file nor a replica, also for messages.
	AllowVolatile bool

	// Configured is true if the user gave an address or a login, and false if korvet runs Redis.
	Configured bool
	// DataDir is the data directory of a child Redis, if one is started.
	DataDir string
	// ChildMaxMemory is the maxmemory of a child Redis; 0: a share of the available memory.
	ChildMaxMemory Bytes
	// ChildServer is the redisproc.Files of the child Redis that URI leads to. It is not a setting.
	ChildServer interface {
		Dial(context.Context) (net.Conn, error)
		SyncRun(ctx context.Context, runID string) error
	}
	// ChildSyncs is WaitAOF for a child Redis, where the default is true.
	ChildSyncs bool
	// DialPrimary connects through the member of a replicated cluster that this process runs. It is not a setting.
	DialPrimary func(context.Context) (net.Conn, error)
	// Managed is the redisconn.Managed of a Redis that korvet runs on this machine. It is not a setting.
	Managed interface {
		Sync(context.Context) error
		Timeline(context.Context) (string, error)
	}
	// ChildDiskReserve is the free space below which records for a child Redis are refused.
	ChildDiskReserve Bytes
	// Child selects a child Redis. A broker or command also sets it when it falls back to one.
	Child bool
	// ChildPort is the port that the user chose for a child Redis, or 0.
	ChildPort int
}

// Address returns Host and Port as host:port. It ignores URI.
func (r Redis) Address() string { return net.JoinHostPort(r.Host, strconv.Itoa(r.Port)) }

// Name says where the settings lead, without a password.
func (r Redis) Name() string {
	switch {
	case r.Peers.Enabled():
		return r.Peers.List
	case r.Sentinel.Master != "":
		return r.Sentinel.Master + " of the Sentinels " + r.Sentinel.Nodes
	}
	return cmp.Or(redact.URI(r.URI), r.Address())
}

// Storage holds the settings of the storage tiers.
type Storage struct {
	WriteConnections int
	Layout           string // default for topics
	Compression      Compression
	Worker           Worker
	Remote           Remote
	Shared           Shared
}

// Worker holds the settings of the storage worker. All running workers share the topics.
type Worker struct {
	Enabled    bool
	Tick       time.Duration // interval between checks of all partitions
	Lease      time.Duration // time before a stuck worker is replaced
	Session    time.Duration // time before a dead worker is replaced
	SpillDir   string
	SpillBytes Bytes // of L0 objects in one round of the reconciler
	// CompactionBytes bounds the key maps of all compaction passes together.
	CompactionBytes   Bytes
	CompactionThreads int // concurrent passes
	HighWaterPercent  int // of maxmemory, above which tiered topics leave Redis early
}

// HTTP is the listener of /livez, /readyz and /metrics.
type HTTP struct {
	Host           string
	Port           int // 0 picks a free one
	AdvertisedPort int // 0 means Port
	AllowedHosts   string
	Pprof          bool
	TLS            TLS
}

// Hosts splits AllowedHosts, whose entries may have been copied from a browser's address bar.
func (h HTTP) Hosts() (hosts []string) {
	for _, address := range units.SplitList(h.AllowedHosts) {
		host, _, _ := strings.Cut(location.WithoutScheme(address), "/")
		hosts = append(hosts, host)
	}
	return hosts
}

// Log holds the logging settings.
type Log struct {
	Level  string // a level, then comma-separated component=level pairs
	Format string // text or json
}

// Metrics bounds the number of series in /metrics.
type Metrics struct {
	MaxGroups int // groups with series of their own
	MaxTopics int // topics with series of their own; the others share one
}

// TopicPattern is an entry of korvet.topics: defaults for the topics whose names match a glob. If several patterns
// match, the first one that sets a field decides its value.
type TopicPattern struct {
	Name       string // glob: * and ?
	AutoCreate *bool
	Partitions *int32
	Configs    map[string]string // topic settings by name; nil: none
}

// ExplicitLimits says which size limits an operator has set. The others follow the topics' max.message.bytes.
type ExplicitLimits struct{ BatchBytes, BatchRecords, RequestBytes bool }
