package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// CreateTopics (key 19), versions 0 to 7.
//
// v5 returns the settings (KIP-525) and v7 the topic id (KIP-516). Any positive replication factor is accepted, and the
// response has the one that Metadata shows. Versions 0 and 1, which Kafka 4 dropped, are kept for old clients.

func (h *topicHandler) createTopics(c *call, req *kmsg.CreateTopicsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreateTopicsResponse()
	duplicates := repeated(req.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	reported := map[string]bool{}
	remaining := h.maxPartitions // as in Kafka, the limit also applies to the whole request
	for i := range req.Topics {
		t := &req.Topics[i]
		if duplicates[t.Topic] {
			if !reported[t.Topic] {
				reported[t.Topic] = true
				resp.Topics = append(resp.Topics,
					createTopicFailed(t.Topic, refuse(kerr.InvalidRequest, "Duplicate topic name.")))
			}
			continue
		}
		r := h.createOne(c, t, remaining, req.ValidateOnly)
		if r.ErrorCode == 0 {
			remaining -= r.NumPartitions
			if !c.access.Allows(acl.DescribeConfigs, acl.Topic, t.Topic) {
				r.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
				r.NumPartitions, r.ReplicationFactor = -1, -1
				r.Configs = r.Configs[:0]
			}
		}
		resp.Topics = append(resp.Topics, r)
	}
	if !req.ValidateOnly {
		h.createTables(c.ctx, resp.Topics)
	}
	return resp
}

// createTables creates the tables of the new tiered topics, so that a query may follow the response.
func (h *topicHandler) createTables(ctx context.Context, results []kmsg.CreateTopicsResponseTopic) {
	var tiered []*metadata.Topic
	for i := range results {
		if results[i].ErrorCode != 0 {
			continue
		}
		if t, err := h.topics.TopicByID(ctx, results[i].TopicID); err == nil && t.Config.RemoteStorage {
			tiered = append(tiered, t)
		}
	}
	if len(tiered) > 0 {
		h.tier.CreateTables(ctx, tiered)
	}
}

func (h *topicHandler) createOne(
	c *call, t *kmsg.CreateTopicsRequestTopic, remaining int32, validateOnly bool,
) kmsg.CreateTopicsResponseTopic {
	if err := c.authorizeCreation(t.Topic); err != nil {
		return createTopicFailed(t.Topic, err)
	}
	for _, setting := range t.Configs {
		if err := c.authorizeSubject(t.Topic, setting.Name, setting.Value); err != nil {
			return createTopicFailed(t.Topic, err)
		}
	}

	plan, err := h.planRequested(c, t)
	if err == nil && plan.partitions > remaining {
		err = refuse(kerr.PolicyViolation, "Excessively large number of partitions per request.")
	}
	if err != nil {
		return createTopicFailed(t.Topic, err)
	}
	created := &metadata.Topic{Name: plan.name, Partitions: plan.partitions, Configs: plan.configs}
	if !validateOnly {
		created, err = h.editor.createTopic(c.ctx, c.log(), plan)
		if err != nil {
			return createTopicFailed(t.Topic, err)
		}
	}
	r := kmsg.NewCreateTopicsResponseTopic()
	r.Topic, r.TopicID = created.Name, created.ID
	r.NumPartitions = created.Partitions
	r.ReplicationFactor = int16(max(1, h.brokers.memberCount()))
	r.Configs = h.createdConfigs(created)
	r.ErrorMessage = h.batches.warnOfMessageSize(c, plan.name, h.schema.Effective(plan.name, plan.configs))
	return r
}

// planRequested checks one topic of a request. Names are checked first, then the layout, as Kafka does.
func (h *topicHandler) planRequested(c *call, t *kmsg.CreateTopicsRequestTopic) (*topicPlan, error) {
	configs := make(map[string]string, len(t.Configs))
	for i := range t.Configs {
		if t.Configs[i].Value == nil {
			return nil, refuse(kerr.InvalidConfig, "Null value not supported for topic configs: %s", t.Configs[i].Name)
		}
		configs[t.Configs[i].Name] = *t.Configs[i].Value
	}
	if err := checkTopicName(t.Topic); err != nil {
		return nil, err
	}
	partitions := t.NumPartitions
	if len(t.ReplicaAssignment) > 0 {
		if err := h.checkAssignments(t); err != nil {
			return nil, err
		}
		partitions = int32(len(t.ReplicaAssignment))
	} else if t.ReplicationFactor == 0 || t.ReplicationFactor < -1 {
		return nil, refuse(kerr.InvalidReplicationFactor,
			"Replication factor must be larger than 0, or -1 to use the default value.")
	}

	if c.isRefresher() {
		return h.editor.planTopicOrView(c.ctx, t.Topic, partitions, configs)
	}
	return h.editor.planTopic(c.ctx, t.Topic, partitions, configs)
}

// checkAssignments applies Kafka's rules to a manual assignment: it replaces the partition count and the replication
// factor, and numbers the partitions consecutively from 0.
func (h *topicHandler) checkAssignments(t *kmsg.CreateTopicsRequestTopic) error {
	if t.ReplicationFactor != -1 {
		return refuse(kerr.InvalidRequest,
			"A manual partition assignment was specified, but replication factor was not set to -1.")
	}
	if t.NumPartitions != -1 {
		return refuse(kerr.InvalidRequest,
			"A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	sorted := slices.Clone(t.ReplicaAssignment)
	slices.SortFunc(sorted, func(x, y kmsg.CreateTopicsRequestTopicReplicaAssignment) int {
		return cmp.Compare(x.Partition, y.Partition)
	})
	for i := range sorted {
		if sorted[i].Partition != int32(i) {
			return refuse(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if err := h.brokers.checkAssignment(sorted[i].Replicas); err != nil {
			return err
		}
	}
	return nil
}

func createTopicFailed(name string, err error) kmsg.CreateTopicsResponseTopic {
	r := kmsg.NewCreateTopicsResponseTopic()
	r.Topic = name
	r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
	r.NumPartitions, r.ReplicationFactor = -1, -1
	r.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
	return r
}

// createdConfigs lists all settings of a topic for the CreateTopics response.
func (h *topicHandler) createdConfigs(t *metadata.Topic) []kmsg.CreateTopicsResponseTopicConfig {
	settings := h.schema.Settings()
	list := make([]kmsg.CreateTopicsResponseTopicConfig, 0, len(settings))
	for i := range settings {
		v := h.schema.Shown(t.Name, t.Configs, &settings[i])[0]
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name, c.Value = settings[i].Name, &v.Value
		c.Source = int8(configSource(v.Source))
		list = append(list, c)
	}
	return list
}
