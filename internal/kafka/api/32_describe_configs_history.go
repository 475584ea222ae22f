package api

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/historywire"
	"github.com/korvet-io/korvet/internal/metadata"
)

// historyWait is how long one DescribeConfigs request waits for the object store.
const historyWait = 5 * time.Second

// HistoryReader describes the history of a topic's table, or reports it as unknown once ctx ends. It is safe for
// concurrent use.
type HistoryReader func(ctx context.Context, topic *metadata.Topic) historywire.History

// historyConfig returns the setting historywire.Name, if a resource asks for it and is a topic that keeps history.
func (h *configHandler) historyConfig(
	ctx context.Context, r *kmsg.DescribeConfigsRequestResource, deadline time.Time,
) configs {
	asked := r.ResourceType == kmsg.ConfigResourceTypeTopic && slices.Contains(r.ConfigNames, historywire.Name)
	if !asked || h.history == nil {
		return nil
	}
	t, err := h.lookup.existingTopic(ctx, r.ResourceName)
	if err != nil || !t.Config.KeepsHistory {
		return nil
	}

	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	described := historywire.Value{History: h.history(ctx, t), Follows: topicconfig.TableFollowsRetention(t.Configs)}
	value, _ := json.Marshal(described) // it has only numbers and flags

	setting := newConfig(historywire.Name, topicconfig.String, string(value), kmsg.ConfigSourceDefaultConfig,
		"The rows of the topic's table that have left the log.")
	setting.ReadOnly = true
	return configs{setting}
}
