package api

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/metadata"
)

// internalTopicsBudget is how long one heartbeat goes on to create further topics. The next heartbeat continues.
const internalTopicsBudget = 2 * time.Second

// createMissing creates an application's missing internal topics, as if the member had sent CreateTopics. It stops at the
// first failure, and adds its cause to the status that the member logs.
func (h *streamsHandler) createMissing(c *call, req *kmsg.StreamsGroupHeartbeatRequest, r *group.StreamsResponse) {
	budget, cancel := context.WithTimeout(c.ctx, internalTopicsBudget)
	defer cancel()

	for _, topic := range r.Missing {
		if budget.Err() != nil {
			return
		}
		err := h.createInternal(c, &topic)
		if err == nil || errorCode(err) == kerr.TopicAlreadyExists.Code { // another member was first
			continue
		}

		h.failures.groupFailed(c, "streams_group_heartbeat", err)
		if req.MemberEpoch == joiningEpoch { // once for each member
			c.log().Warn("cannot create an internal topic of a streams group",
				"group", req.Group, "topic", topic.Name, "error", err)
		}
		for i := range r.Statuses {
			if r.Statuses[i].Code == streams.MissingInternalTopics {
				r.Statuses[i].Detail += fmt.Sprintf(" Cannot create %s: %s", topic.Name, *errorMessage(err))
			}
		}
		return
	}
}

func (h *streamsHandler) createInternal(c *call, topic *streams.InternalTopic) error {
	if err := c.authorizeCreation(topic.Name); err != nil {
		return err
	}
	for name, value := range topic.Configs {
		if err := c.authorizeSubject(topic.Name, name, &value); err != nil {
			return err
		}
	}

	plan, err := h.editor.planTopic(c.ctx, topic.Name, topic.Partitions, topic.Configs)
	if err != nil {
		return err
	}

	created, err := h.editor.createTopic(c.ctx, c.log(), plan)
	c.auditImplicitCreation(plan, err)
	if err == nil && created.Config.RemoteStorage {
		h.tier.CreateTables(c.ctx, []*metadata.Topic{created})
	}
	return err
}
