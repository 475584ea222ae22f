package api

import (
	"time"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// shareFetchHandler delivers records to the members of share groups, and takes their acknowledgements.
type shareFetchHandler struct {
	shares  ShareGroups
	acls    *acl.Authorizer
	now     func() time.Time
	metrics Metrics

	lookup      *topicLookup
	failures    *failureReporter
	throttle    *throttler
	decoder     *requestDecoder
	fetchMemory *server.Pool

	fetchMaxBytes int
	fetchMaxWait  time.Duration
}

func newShareFetchHandler(d *Deps, s *Settings, shared *collaborators) *shareFetchHandler {
	return &shareFetchHandler{
		shares:  d.Shares,
		acls:    d.ACLs,
		now:     d.Now,
		metrics: d.Metrics,

		lookup:      shared.lookup,
		failures:    shared.failures,
		throttle:    shared.throttle,
		decoder:     shared.decoder,
		fetchMemory: shared.fetchMemory,

		fetchMaxBytes: s.FetchMaxBytes,
		fetchMaxWait:  s.FetchMaxWait,
	}
}
