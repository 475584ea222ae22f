// Package api serves Kafka's API keys: one file per key, one route table that drives dispatch, ApiVersions and
// docs/reference/protocol.md, and one place (errors.go) that turns error kinds into Kafka's error codes.
package api

import (
	"io"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
	"github.com/korvet-io/korvet/internal/kafka/retryorder"
	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Deps holds the API's dependencies. All fields but ACLs, History and Members are required.
type Deps struct {
	Logs       Logs
	Tier       Tier
	Topics     Topics
	Cluster    Cluster
	Epochs     LeaderEpochs
	Groups     Groups
	Offsets    GroupOffsets
	GroupAdmin GroupAdmin
	Txns       Transactions
	Shares     ShareGroups
	Configs    DynamicConfigs
	Loggers    Loggers
	ACLs       *acl.Authorizer // nil allows everything
	Quotas     Quotas
	Users      Users
	Validator  Validator
	Replicas   func() int // how many replicas each Redis primary has at least
	Members    Members
	Primaries  batchlimit.Primaries
	History    HistoryReader
	Schema     *topicconfig.Schema
	Now        func() time.Time
	Random     io.Reader // for session and producer ids; must be safe for concurrent use
	Log        *slog.Logger
	Metrics    Metrics
}

// API serves requests. It is safe for concurrent use.
type API struct {
	logs       Logs
	tier       Tier
	topics     Topics
	cluster    Cluster
	epochs     LeaderEpochs
	groups     Groups
	offsets    GroupOffsets
	groupAdmin GroupAdmin
	txns       Transactions
	shares     ShareGroups
	configs    DynamicConfigs
	loggers    Loggers
	acls       *acl.Authorizer
	quotas     Quotas
	users      Users
	validator  Validator
	replicas   func() int
	members    Members
	history    HistoryReader
	schema     *topicconfig.Schema
	now        func() time.Time
	random     io.Reader
	log        *slog.Logger
	metrics    Metrics
	settings   Settings
	routes     routes
	effective  effectiveCache
	inlined    inlinePartitions
	limits     *batchlimit.Policy
	order      *retryorder.Guard
	sessions   *fetchSessions
	inflated   *sizeBudget // decompressed records of Produce requests
	control    *sizeBudget // decoded control requests: all except Produce
	fetching   *sizeBudget // per-partition state of running fetches

	fetchMemory *server.Pool // records in Fetch responses
}

// New returns an API.
func New(d Deps, s Settings) *API {
	return &API{
		logs:       d.Logs,
		tier:       d.Tier,
		topics:     d.Topics,
		cluster:    d.Cluster,
		epochs:     d.Epochs,
		groups:     d.Groups,
		offsets:    d.Offsets,
		groupAdmin: d.GroupAdmin,
		txns:       d.Txns,
		shares:     d.Shares,
		configs:    d.Configs,
		loggers:    d.Loggers,
		acls:       d.ACLs,
		quotas:     d.Quotas,
		users:      d.Users,
		validator:  d.Validator,
		replicas:   d.Replicas,
		members:    d.Members,
		history:    d.History,
		schema:     d.Schema,
		now:        d.Now,
		random:     d.Random,
		log:        d.Log,
		metrics:    d.Metrics,
		settings:   s,
		routes:     newRoutes(),
		sessions:   newFetchSessions(s.MaxFetchSessions, s.FetchSessionEvictAfter, d.Random),
		order:      retryorder.NewGuard(s.RetryOrderBytes, s.Batches.Largest()),
		limits:     &batchlimit.Policy{Settings: s.Batches, Schema: d.Schema, Redis: d.Primaries},
		inflated:   newSizeBudget(s.MaxDecompressedBytes, smallInflated),
		control:    newSizeBudget(s.MaxControlRequestBytes, smallControl),
		fetching:   newSizeBudget(maxFetchingBytes, smallFetching),

		fetchMemory: server.NewPool(s.FetchMemoryBytes),
	}
}
