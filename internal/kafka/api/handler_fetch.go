package api

import (
	"time"

	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// fetchHandler serves Fetch.
type fetchHandler struct {
	logs    Logs
	acls    *acl.Authorizer
	now     func() time.Time
	metrics Metrics

	lookup      *topicLookup
	redirects   *redirector
	failures    *failureReporter
	throttle    *throttler
	decoder     *requestDecoder
	limits      *batchlimit.Policy
	fetchMemory *server.Pool

	fetchMaxBytes          int
	fetchMaxWait           time.Duration
	fetchPartitionMaxBytes int

	sessions *fetchSessions
	fetching *sizeBudget // per-partition state of running fetches
}

func newFetchHandler(d *Deps, s *Settings, shared *collaborators) *fetchHandler {
	return &fetchHandler{
		logs:    d.Logs,
		acls:    d.ACLs,
		now:     d.Now,
		metrics: d.Metrics,

		lookup:      shared.lookup,
		redirects:   shared.redirects,
		failures:    shared.failures,
		throttle:    shared.throttle,
		decoder:     shared.decoder,
		limits:      shared.limits,
		fetchMemory: shared.fetchMemory,

		fetchMaxBytes:          s.FetchMaxBytes,
		fetchMaxWait:           s.FetchMaxWait,
		fetchPartitionMaxBytes: s.FetchPartitionMaxBytes,

		sessions: newFetchSessions(s.MaxFetchSessions, s.FetchSessionEvictAfter, d.Random),
		fetching: newSizeBudget(maxFetchingBytes, smallFetching),
	}
}
