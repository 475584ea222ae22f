package tiered

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/metadata"
)

func ptr(s string) *string { return &s }

// setting is the value of a topic's setting.
func (w *world) setting(topic, name string) string {
	w.Helper()
	return w.valueOf(name)(w.admin.DescribeTopicConfigs(w.Context(), topic))
}

// brokerSetting returns the value of a broker setting.
func (w *world) brokerSetting(name string) string {
	w.Helper()
	return w.valueOf(name)(w.admin.DescribeBrokerConfigs(w.Context(), 0))
}

// valueOf finds a setting in the response for one resource, or returns "".
func (w *world) valueOf(name string) func(kadm.ResourceConfigs, error) string {
	return func(all kadm.ResourceConfigs, err error) string {
		w.Helper()
		if err != nil {
			w.Fatal(err)
		}
		for _, c := range all[0].Configs {
			if c.Key == name {
				return c.MaybeValue()
			}
		}
		return ""
	}
}

// status is the HTTP status of a path.
func (w *world) status(path string) int {
	w.Helper()
	status, _ := w.Get(path)
	return status
}

// partitionLedBy returns a partition that a broker leads, or -1.
func (w *world) partitionLedBy(topic string, broker int32) int32 {
	w.Helper()
	m, err := w.admin.Metadata(w.Context(), topic)
	if err != nil {
		w.Fatal(err)
	}
	for _, p := range m.Topics[topic].Partitions.Sorted() {
		if p.Leader == broker {
			return p.Partition
		}
	}
	return -1
}

// idThatWouldLead returns an id with which a new broker takes a partition from its leader. Placement depends on the topic's
// random id, so a fixed one would sometimes get no partition.
func (w *world) idThatWouldLead(topic string, partition, leader int32) int32 {
	w.Helper()
	m, err := w.admin.Metadata(w.Context(), topic)
	if err != nil {
		w.Fatal(err)
	}

	for id := leader + 1; ; id++ {
		nodes := []metadata.Node{{ID: leader}, {ID: id}}
		if winner, _ := metadata.Leader(nodes, uuid.UUID(m.Topics[topic].ID), partition); winner == id {
			return id
		}
	}
}

// fetchError fetches once and returns the error.
func (w *world) fetchError(topic string, partition int32, offset int64) error {
	w.Helper()
	return w.fetchErrorFrom(w.Addr, topic, partition, offset)
}

// fetchErrorFrom fetches from one broker, whether or not it leads the partition.
func (w *world) fetchErrorFrom(addr, topic string, partition int32, offset int64) error {
	w.Helper()
	ctx, cancel := context.WithTimeout(w.Context(), 20*time.Second)
	defer cancel()
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.ReplicaID, q.MaxWaitMillis, q.MinBytes, q.MaxBytes = 12, -1, 100, 1, 1<<20
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1<<20
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	q.Topics = append(q.Topics, t)
	a := w.request(ctx, addr, q).(*kmsg.FetchResponse)
	if a.ErrorCode != 0 {
		return kerr.ErrorForCode(a.ErrorCode)
	}
	return kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
}

// request sends a request to one broker. It uses versions up to Kafka 2.7, which have no topic ids.
func (w *world) request(ctx context.Context, addr string, q kmsg.Request) kmsg.Response {
	w.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.MaxVersions(kversion.V2_7_0()))
	if err != nil {
		w.Fatal(err)
	}
	defer client.Close()
	response, err := client.SeedBrokers()[0].Request(ctx, q)
	if err != nil {
		w.Fatalf("ask %s: %v", addr, err)
	}
	return response
}

// alterAt alters a setting of a topic at one broker, and returns its error.
func (w *world) alterAt(addr, topic, name, value string) (text string, err error) {
	w.Helper()
	ctx, cancel := context.WithTimeout(w.Context(), 20*time.Second)
	defer cancel()
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	c.Name, c.Value = name, &value
	r.Configs = append(r.Configs, c)
	q.Resources = append(q.Resources, r)
	a := w.request(ctx, addr, q).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	if a.ErrorMessage != nil {
		text = *a.ErrorMessage
	}
	return text, kerr.ErrorForCode(a.ErrorCode)
}
