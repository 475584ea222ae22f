package api

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/quota"
)

// applyQuota limits the response to one second of the client's quota. It reports false, and the fetch reads nothing, if
// the client is already more than a quota window ahead. That happens when a client reconnects instead of backing off.
func (f *fetch) applyQuota() bool {
	f.meter = f.handler.throttle.meter(f.call, quota.Fetch)
	if f.meter == nil {
		return true
	}
	f.plan.maxBytes = int(min(float64(f.plan.maxBytes), f.meter.Rate))
	f.plan.minBytes = min(f.plan.minBytes, f.plan.maxBytes)
	return f.meter.Record(0, f.began) <= quota.Window
}

// replyThrottled responds without partitions, as Kafka does. Clients do not take a new session from such a response.
func (f *fetch) replyThrottled() {
	if f.plan.session != nil && !f.plan.incremental {
		f.handler.sessions.close(f.plan.session.id)
		f.plan.session = nil
	}
	f.handler.throttle.charge(f.call, f.meter, 0)
	f.reply(newFetchResponse(f, nil), nil)
}

// reauthorize drops the records that the caller lost access to while the fetch waited.
func (f *fetch) reauthorize() {
	c := f.call
	access, stale := f.handler.acls.Access(c.ctx, c.req.Conn.Caller)
	if stale == nil && access == c.access {
		return
	}
	c.access = access
	for i := range f.partitions {
		p := &f.partitions[i]
		if p.err != nil || p.view == nil {
			continue
		}
		p.err = stale
		if stale == nil {
			p.err = c.authorize(acl.Topic, p.view.Name)
		}
		if p.err != nil {
			f.discard(p)
			f.failed = true
			p.diverged = nil
		}
	}
}

// replicaError returns the error for a fetch that claims to come from a follower. As in Kafka, a missing CLUSTER_ACTION
// is reported as TOPIC_AUTHORIZATION_FAILED.
func (f *fetch) replicaError() error {
	if f.call.require(acl.ClusterAction, acl.Cluster, acl.ClusterName) != nil {
		return kerr.TopicAuthorizationFailed
	}
	return refuse(kerr.NotLeaderForPartition, "replica %d fetches, but there is no replication between brokers",
		f.replica)
}
