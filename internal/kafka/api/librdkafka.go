package api

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
)

// Since version 2.10, librdkafka destroys a broker as soon as one Metadata response omits it. A consumer that is
// validating an offset there can deadlock (https://github.com/confluentinc/librdkafka/issues/5476). So its responses
// also list absent brokers, which lead nothing. Admin clients and other libraries would send requests to such a broker
// and wait for their timeout. See docs/adr/placement.md.

const (
	// listedForConsumers is how long a broker that is not a member stays listed. It may have been removed for good.
	listedForConsumers = time.Hour
	// listedForUnknownRole outlasts socket.timeout.ms, for which a consumer may wait at a frozen broker before it asks
	// another.
	listedForUnknownRole = 90 * time.Second
)

// librdkafkaRole is what the requests of a connection have shown about its client. A consumer's connection shows
// nothing while it is new, or if this broker leads none of its partitions.
type librdkafkaRole struct {
	consumes    atomic.Bool
	listsGroups atomic.Bool
}

// librdkafkaRole returns nil unless the client is built on librdkafka.
func (c *call) librdkafkaRole() *librdkafkaRole {
	role, _ := c.req.Conn.Librdkafka.Load().(*librdkafkaRole)
	return role
}

// noteLibrdkafkaRole learns from the kind of the request.
func (c *call) noteLibrdkafkaRole() {
	role := c.librdkafkaRole()
	if role == nil {
		return
	}

	switch kmsg.Key(c.req.Key) {
	case kmsg.Fetch, kmsg.OffsetForLeaderEpoch, kmsg.JoinGroup, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat:
		role.consumes.Store(true)
	case kmsg.ListGroups: // the request that librdkafka sends to every listed broker
		role.listsGroups.Store(true)
	}
}

// keeps reports whether the client should go on seeing an absent broker.
func (r *librdkafkaRole) keeps(absence time.Duration, isMember, namesTopics bool) bool {
	if r.consumes.Load() {
		return isMember || absence < listedForConsumers
	}

	mayConsume := namesTopics && !r.listsGroups.Load()
	return mayConsume && absence < listedForUnknownRole
}

// withAbsent adds the brokers that librdkafka must not drop to those of a Metadata response.
func (h *metadataHandler) withAbsent(c *call, req *kmsg.MetadataRequest, nodes []metadata.Node) []metadata.Node {
	role := c.librdkafkaRole()
	if role == nil {
		return nodes
	}

	for _, known := range h.cluster.Known() {
		n, hasListener := known.On(c.req.Conn.Listener)
		// A broker may have been replaced by one with another id at the same address.
		listed := slices.ContainsFunc(nodes, func(other metadata.Node) bool {
			sameAddress := other.Host == n.Host && other.Port == n.Port
			return other.ID == n.ID || sameAddress
		})
		isMember := known.ID < h.brokers.memberCount()
		if hasListener && !listed && role.keeps(known.Absence, isMember, len(req.Topics) > 0) {
			nodes = append(slices.Clip(nodes), n)
		}
	}
	return nodes
}

// hideOverdueLeaders reports no leader to a consumer where the leader may have failed together with Redis's primary.
// The failover raises the leader epoch, so the consumer would validate its offset at that broker, and would read from
// no other until the request has timed out. Call it after the epochs are read, which may have waited for the failover.
func (h *metadataHandler) hideOverdueLeaders(c *call, req *kmsg.MetadataRequest, topics []kmsg.MetadataResponseTopic) {
	role := c.librdkafkaRole()
	if role == nil {
		return
	}
	mayConsume := role.consumes.Load() || !req.AllowAutoTopicCreation // by default, only producers allow it
	if !mayConsume {
		return
	}

	overdue := h.cluster.Overdue()
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if slices.Contains(overdue, p.Leader) {
				p.Leader, p.ErrorCode = -1, kerr.LeaderNotAvailable.Code
			}
		}
	}
}
