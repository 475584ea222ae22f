package api

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Brokers can disagree about a leader while one is cut off. If librdkafka hears of leaders A, B and A within a moment,
// it keeps sending to B although it knows that A leads, until the leader changes once more. B therefore tells such a
// client once that the partition has no leader. See docs/adr/placement.md.

// stuckAfter is how long a client may keep coming to the wrong broker. A pause as long shows that it has left.
const stuckAfter = 3 * time.Second

// misdirection is a run of requests on one connection for a partition that this broker does not lead.
type misdirection struct{ first, last time.Time }

// redirector sends a client that has come to the wrong broker on to the partition's leader.
type redirector struct {
	cluster Cluster
	epochs  LeaderEpochs
	now     func() time.Time
}

// noteMisdirected records a partition's error, if that sends the client to another broker.
func (r *redirector) noteMisdirected(c *call, v *topicView, index int32, err error) {
	if v == nil || !errors.Is(err, partition.ErrNotLeader) {
		return
	}

	now := r.now()
	run, found := c.misdirection(v.ref(index), now)
	if !found {
		run.first = now
	}
	run.last = now
	c.req.Conn.Misdirected.Store(v.ref(index), run)
}

// misdirection returns a partition's run, unless that has ended.
func (c *call) misdirection(ref partition.Ref, now time.Time) (misdirection, bool) {
	stored, _ := c.req.Conn.Misdirected.Load(ref)
	run, found := stored.(misdirection)
	return run, found && now.Sub(run.last) < stuckAfter
}

// hideLeadersOfStuckClient removes the leaders that the client has been told of in vain.
func (r *redirector) hideLeadersOfStuckClient(c *call, topics []kmsg.MetadataResponseTopic) {
	now := r.now()
	self := r.cluster.Self().ID
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			ref := partition.Ref{Topic: *t.Topic, ID: t.TopicID, Partition: p.Partition}
			run, found := c.misdirection(ref, now)
			stuck := found && run.last.Sub(run.first) >= stuckAfter
			if stuck && p.Leader != self {
				p.Leader, p.ErrorCode = -1, kerr.LeaderNotAvailable.Code
				c.req.Conn.Misdirected.Delete(ref)
			}
		}
	}
}

// leaderHint returns the partition's leader if it is another broker and its epoch is known. Any other hint would be of
// no use to the client.
func (r *redirector) leaderHint(c *call, v *topicView, p int32) (leaderHint, bool) {
	nodes := r.cluster.Nodes()
	id, ok := metadata.Leader(nodes, v.ID, p)
	epoch := r.epochs.LeaderEpoch(v.ref(p))
	if !ok || epoch < 0 || id == r.cluster.Self().ID {
		return leaderHint{}, false
	}
	for _, n := range nodes {
		if n, ok := n.On(c.req.Conn.Listener); ok && n.ID == id {
			return leaderHint{node: n, epoch: epoch}, true
		}
	}
	return leaderHint{}, false
}
