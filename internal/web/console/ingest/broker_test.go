package ingest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// fakeCluster stores one topic, whose partition p is led by broker p%2. Like a broker, it recognizes the retry of a
// producer's last batch.
type fakeCluster struct {
	topic *metadata.Topic
	// refuse may return an error code and message in place of an append.
	refuse func(partition int32) (*kerr.Error, string)
	// losesResponse is asked after each Produce request.
	losesResponse func() bool
	throttleMs    int32

	mu        sync.Mutex
	logs      [][]string // "key=value" by partition and offset
	producers int64
	last      map[[2]int64]appended // by producer and partition
	batches   int
}

type appended struct {
	first, next int32
	offset      int64
}

func newFakeCluster(partitions, maxMessageBytes int32) *fakeCluster {
	config := topicconfig.Effective{MaxMessageBytes: maxMessageBytes}
	return &fakeCluster{
		topic: &metadata.Topic{Name: "events", Partitions: partitions, Config: config},
		logs:  make([][]string, partitions), last: map[[2]int64]appended{},
	}
}

func (c *fakeCluster) request(body string, keyFields ...string) Request {
	return Request{
		Topic: c.topic, User: "alice", Body: strings.NewReader(body), BodyBytes: int64(len(body)), KeyFields: keyFields,
		Cluster: Cluster{Broker: func(int32) kmsg.Requestor { return c }},
	}
}

func (c *fakeCluster) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		c.producers++
		return &kmsg.InitProducerIDResponse{ProducerID: c.producers}, nil
	case *kmsg.ProduceRequest:
		return c.produce(req)
	}
	var topic kmsg.MetadataResponseTopic
	for p := range c.topic.Partitions {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: p, Leader: p % 2})
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}, nil
}

func (c *fakeCluster) produce(req *kmsg.ProduceRequest) (kmsg.Response, error) {
	topic := kmsg.ProduceResponseTopic{Topic: c.topic.Name}
	for _, p := range req.Topics[0].Partitions {
		result := kmsg.ProduceResponseTopicPartition{Partition: p.Partition}
		var code *kerr.Error
		var message string
		if c.refuse != nil {
			code, message = c.refuse(p.Partition)
		}
		if code == nil {
			result.BaseOffset, code = c.append(p.Partition, p.Records)
		}
		if code != nil {
			result.ErrorCode, result.ErrorMessage = code.Code, &message
		}
		topic.Partitions = append(topic.Partitions, result)
	}

	if c.losesResponse != nil && c.losesResponse() {
		return nil, errors.New("the broker is unavailable")
	}
	return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{topic}, ThrottleMillis: c.throttleMs}, nil
}

func (c *fakeCluster) append(partition int32, raw []byte) (int64, *kerr.Error) {
	b, err := batch.Open(raw)
	if err != nil {
		return 0, kerr.InvalidRecord
	}
	if len(raw) > int(c.topic.Config.MaxMessageBytes) {
		return 0, kerr.MessageTooLarge
	}

	sequence, _ := batch.PeekSequence(raw)
	key := [2]int64{sequence.ProducerID, int64(partition)}
	last, known := c.last[key]
	if known && sequence.First == last.first {
		return last.offset, nil
	}
	if sequence.First != last.next {
		return 0, kerr.OutOfOrderSequenceNumber
	}

	offset := int64(len(c.logs[partition]))
	c.last[key] = appended{sequence.First, sequence.First + b.Count, offset}
	c.batches++
	var r record.Record
	for cursor := b.Cursor(); cursor.Next(&r); {
		c.logs[partition] = append(c.logs[partition], string(r.Key)+"="+string(r.Value))
	}
	return offset, nil
}

// at returns the records that runs point to.
func (c *fakeCluster) at(runs []Run) (records []string) {
	for _, run := range runs {
		records = append(records, c.logs[run.Partition][run.Offset:][:run.Count]...)
	}
	return records
}

func (c *fakeCluster) stored() (n int) {
	for _, log := range c.logs {
		n += len(log)
	}
	return n
}

func mustWrite(t testing.TB, w *Writer, r Request) *Result {
	t.Helper()
	result, err := w.Write(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return result
}
