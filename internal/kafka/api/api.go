package api

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// Deps holds the API's dependencies. All fields but ACLs, Audit, History and Members are required.
type Deps struct {
	Logs       Logs
	Tier       Tier
	Topics     Topics
	Views      Views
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
	Audit      *audit.Log
	Quotas     Quotas
	Users      Users
	Validator  Validator
	Replicas   func() int // how many replicas each Redis primary has at least
	Members    Members
	Primaries  batchlimit.Primaries
	History    HistoryReader
	Reports    Reports
	Commands   Commands
	Schema     *topicconfig.Schema
	Now        func() time.Time
	Random     io.Reader // for session and producer ids; must be safe for concurrent use
	Log        *slog.Logger
	Metrics    Metrics
}

// API passes each request to the handler of its family. It is safe for concurrent use.
type API struct {
	cluster  Cluster
	acls     *acl.Authorizer
	log      *slog.Logger
	audit    *audit.Log
	throttle *throttler

	routes      routes
	handlers    *handlers
	deadLetters DeadLetterTopics
}

// New returns an API.
func New(d Deps, s Settings) *API {
	shared := newCollaborators(&d, &s)
	h := newHandlers(&d, &s, shared)
	table := newRoutes(h, shared.decoder)
	h.clients.routes = table

	return &API{
		cluster:  d.Cluster,
		acls:     d.ACLs,
		log:      d.Log,
		audit:    d.Audit,
		throttle: shared.throttle,

		routes:      table,
		handlers:    h,
		deadLetters: newDeadLetterTopics(&d, shared),
	}
}

// FetchMemory returns the pool from which Fetch responses lease memory.
func (a *API) FetchMemory() *server.Pool { return a.handlers.fetch.fetchMemory }

// LargestRequest returns the size in bytes up to which a request is read, so that every topic's batches fit.
func (a *API) LargestRequest() int { return a.handlers.produce.batches.largestRequest() }

// MarkPartition writes a coordinator's marker to a partition on this broker. It returns nil once the marker is
// replicated, or if the topic has been deleted.
func (a *API) MarkPartition(ctx context.Context, topic uuid.UUID, index int32, m txn.Marker) error {
	return a.handlers.txns.markPartition(ctx, topic, index, m)
}

// DeadLetterTopics returns this broker's access to dead-letter topics. autoCreate is the value of
// errors.deadletterqueue.auto.create.topics.enable.
func (a *API) DeadLetterTopics(autoCreate bool) DeadLetterTopics {
	topics := a.deadLetters
	topics.autoCreate = autoCreate
	return topics
}
