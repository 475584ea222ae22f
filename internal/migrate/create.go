package migrate

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/util/pointer"
)

// NewTopic is a topic to create. It gets its cluster's default replication factor.
type NewTopic struct {
	Name       string
	Partitions int32
	Configs    map[string]string
}

// CreateMode says whether CreateTopics changes anything.
type CreateMode int

// A plan sends the same request as a run, but only to validate it, so it meets the same refusals and defaults.
const (
	Create CreateMode = iota
	ValidateOnly
)

// CreateResult is a broker's answer about one new topic.
type CreateResult struct {
	Err       error             // why the topic was refused
	Message   string            // the broker's explanation of Err; may be empty
	Values    map[string]string // all settings that the topic has or would have; old brokers report none
	ValuesErr error             // why the broker withholds Values
}

// CreateTopics creates or validates topics in one request, and returns a result for each of their names.
func (c *Cluster) CreateTopics(
	ctx context.Context, mode CreateMode, topics ...NewTopic,
) (map[string]CreateResult, error) {
	if len(topics) == 0 {
		return nil, nil
	}

	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly = mode == ValidateOnly
	results := map[string]CreateResult{}
	for _, t := range topics {
		one := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: -1}
		for name, value := range t.Configs {
			one.Configs = append(one.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
		}
		req.Topics = append(req.Topics, one)
		results[t.Name] = CreateResult{Err: kerr.UnknownTopicOrPartition} // in case the response omits the topic
	}

	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		values := map[string]string{}
		for _, config := range t.Configs {
			values[config.Name] = pointer.OrZero(config.Value)
		}
		results[t.Topic] = CreateResult{
			Err: kerr.ErrorForCode(t.ErrorCode), Message: pointer.OrZero(t.ErrorMessage),
			Values: values, ValuesErr: kerr.ErrorForCode(t.ConfigErrorCode),
		}
	}
	return results, nil
}
