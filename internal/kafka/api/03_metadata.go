package api

import (
	"cmp"
	"context"
	"errors"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Metadata (key 3), versions 0 to 13.
//
// v1 uses null for all topics. v4 lets the client disable auto-creation. v7 adds leader epochs (KIP-320), v8 authorized
// operations (KIP-430), v10 topic ids and v12 lookup by id (KIP-516). An auto-created topic is returned immediately,
// where Kafka first responds with UNKNOWN_TOPIC_OR_PARTITION.

func (h *metadataHandler) metadata(c *call, req *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	placed := h.brokers.placement()
	if c.version() == 0 { // as in Kafka, because these clients expect every replica among the brokers
		placed.omitOffline()
	}

	listed := h.cluster.Listed()
	reachable := metadata.NodesOn(listed, c.req.Conn.Listener)
	for _, n := range h.withAbsent(c, req, reachable) {
		b := kmsg.NewMetadataResponseBroker()
		b.NodeID = n.ID
		b.Host, b.Port = n.Host, n.Port
		resp.Brokers = append(resp.Brokers, b)
	}
	id := h.cluster.ID()
	resp.ClusterID = &id
	resp.ControllerID = controllerID(reachable)
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = c.clusterOperations()
	}
	resp.Topics = h.metadataTopics(c, req, placed)
	if len(reachable) < len(listed) {
		hideUnreachableLeaders(c, resp.Topics, reachable)
	}
	h.redirects.hideLeadersOfStuckClient(c, resp.Topics)
	var epochs epochFields
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			epochs.add(*t.Topic, t.TopicID, t.Partitions[i].Partition, &t.Partitions[i].LeaderEpoch)
		}
	}
	if c.version() >= 7 {
		epochs.fill(c.ctx, h.epochs)
	}
	h.hideOverdueLeaders(c, req, resp.Topics)
	if req.IncludeTopicAuthorizedOperations {
		for i := range resp.Topics {
			if resp.Topics[i].ErrorCode == 0 {
				resp.Topics[i].AuthorizedOperations = c.access.Operations(acl.Topic, *resp.Topics[i].Topic)
			}
		}
	}
	return resp
}

func (h *metadataHandler) metadataTopics(
	c *call, req *kmsg.MetadataRequest, placed placement,
) []kmsg.MetadataResponseTopic {
	emptyMeansAll := c.version() == 0 && len(req.Topics) == 0
	if req.Topics == nil || emptyMeansAll {
		all := h.topics.All()
		list := make([]kmsg.MetadataResponseTopic, 0, len(all))
		for _, t := range all {
			if c.allowed(acl.Topic, t.Name) {
				list = append(list, h.describeTopic(t, placed))
			}
		}
		return list
	}
	var list []kmsg.MetadataResponseTopic
	seen := make(map[any]bool, len(req.Topics))
	create := req.AllowAutoTopicCreation || c.version() < 4
	for i := range req.Topics {
		t := &req.Topics[i]
		key := any(uuid.UUID(t.TopicID))
		if t.Topic != nil && t.TopicID == [16]byte{} {
			key = *t.Topic
		}
		if !seen[key] {
			seen[key] = true
			list = append(list, h.metadataTopic(c, t, create, placed))
		}
	}
	return list
}

func (h *metadataHandler) metadataTopic(
	c *call, requested *kmsg.MetadataRequestTopic, create bool, placed placement,
) kmsg.MetadataResponseTopic {
	t, err := h.metadataFind(c, requested, create)
	if err == nil {
		return h.describeTopic(t, placed)
	}
	r := kmsg.NewMetadataResponseTopic()
	r.Topic, r.TopicID = requested.Topic, requested.TopicID
	r.ErrorCode = metadataErrorCode(err)
	if errors.Is(err, metadata.ErrUnavailable) {
		r.ErrorCode = kerr.LeaderNotAvailable.Code // makes clients retry soon
	}
	if r.Topic == nil && c.version() < 12 {
		empty := ""
		r.Topic = &empty
	}
	return r
}

func (h *metadataHandler) metadataFind(
	c *call, requested *kmsg.MetadataRequestTopic, create bool,
) (*metadata.Topic, error) {
	byID := requested.TopicID != [16]byte{}
	switch {
	case c.version() < 12 && (byID || requested.Topic == nil):
		return nil, refuse(kerr.InvalidRequest, "Topic IDs are not supported in requests for version %d.", c.version())
	case byID:
		return h.lookup.authorizedTopic(c, true, "", requested.TopicID)
	case requested.Topic == nil:
		return nil, refuse(kerr.UnknownTopicID, "Neither topic name nor id were specified.")
	}
	if err := cmp.Or(c.authorize(acl.Topic, *requested.Topic), checkTopicName(*requested.Topic)); err != nil {
		return nil, err
	}
	t, err := h.topics.Topic(c.ctx, *requested.Topic)
	if errors.Is(err, metadata.ErrUnknownTopic) && create && h.mayCreate(*requested.Topic) {
		return h.autoCreate(c, *requested.Topic)
	}
	return t, err
}

// mayCreate reports whether a topic may be auto-created. Internal topics are created by the components that use them.
func (h *metadataHandler) mayCreate(name string) bool {
	if metadata.IsInternal(name) || name == clusterMetadataTopic {
		return false
	}
	if create, decided := h.schema.AutoCreate(name); decided {
		return create
	}
	return h.autoCreateTopics
}

func (h *metadataHandler) autoCreate(c *call, name string) (*metadata.Topic, error) {
	if err := c.authorizeCreation(name); err != nil {
		return nil, err
	}
	plan, err := h.editor.planTopic(c.ctx, name, -1, nil)
	if err == nil {
		var t *metadata.Topic
		t, err = h.editor.createTopic(c.ctx, c.log(), plan)
		c.auditImplicitCreation(plan, err)
		if err == nil {
			c.log().Info("created a topic on demand", "topic", t.Name, "partitions", t.Partitions)
			return t, nil
		}
	}
	if errorCode(err) == kerr.TopicAlreadyExists.Code { // created concurrently
		return h.topics.Topic(c.ctx, name)
	}
	return nil, err
}

// describeTopic lists a topic's partitions with their leaders and replicas.
func (h *metadataHandler) describeTopic(t *metadata.Topic, placed placement) kmsg.MetadataResponseTopic {
	r := kmsg.NewMetadataResponseTopic()
	r.Topic, r.TopicID = &t.Name, t.ID
	r.IsInternal = t.Internal()
	r.Partitions = make([]kmsg.MetadataResponseTopicPartition, t.Partitions)
	for i := range r.Partitions {
		p := &r.Partitions[i]
		p.Default()
		p.Partition = int32(i)

		set := placed.of(t.ID, p.Partition)
		p.Leader, p.ErrorCode = set.leader, set.errorCode
		p.Replicas = set.replicas
		p.ISR = set.inSync
		p.OfflineReplicas = set.offline
	}
	return r
}

// hideUnreachableLeaders sets an error on the partitions whose leader lacks the client's listener, which happens while
// a new listener is rolled out.
func hideUnreachableLeaders(c *call, topics []kmsg.MetadataResponseTopic, reachable []metadata.Node) {
	code := kerr.ListenerNotFound.Code
	if c.version() < 6 {
		code = kerr.LeaderNotAvailable.Code
	}
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if !hasNode(reachable, p.Leader) {
				p.Leader, p.ErrorCode = -1, code
			}
		}
	}
}

// epochFields collects the leader epoch fields of a response, so that one lookup fills them all.
type epochFields struct {
	refs   []partition.Ref
	fields []*int32
}

func (e *epochFields) add(topic string, id uuid.UUID, p int32, field *int32) {
	e.refs = append(e.refs, partition.Ref{Topic: topic, ID: id, Partition: p})
	e.fields = append(e.fields, field)
}

func (e *epochFields) fill(ctx context.Context, from LeaderEpochs) {
	for i, epoch := range from.LeaderEpochs(ctx, e.refs) {
		*e.fields[i] = epoch
	}
}

func controllerID(nodes []metadata.Node) int32 {
	if id, ok := metadata.Controller(nodes); ok {
		return id
	}
	return -1
}
