package console

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// record reads the record in the path, committed or not.
func (q *request) record() (found *kgo.Record, err error) {
	t, err := q.topic(acl.Read)
	if err != nil {
		return nil, err
	}
	partition, partitionErr := parseInteger("partition", q.http.PathValue("partition"), 0, int64(t.Partitions)-1)
	offset, offsetErr := parseInteger("offset", q.http.PathValue("offset"), 0, math.MaxInt64)
	if err := cmp.Or(partitionErr, offsetErr); err != nil {
		return nil, err
	}
	query := messages.Query{Topic: t.Name, Partitions: []int32{int32(partition)}, From: messages.AtOffset(offset),
		Uncommitted: true, Limit: 1}
	_, err = messages.Read(q.ctx, q.kafka, query, func(r *kgo.Record) error {
		if r.Offset == offset {
			found = r
		}
		return nil
	})
	if err == nil && found == nil {
		err = failure(http.StatusNotFound, "partition %d has no record at offset %d", partition, offset)
	}
	return found, err
}

func downloadValue(q *request) error {
	r, err := q.record()
	if err != nil {
		return err
	} else if r.Value == nil {
		return failure(http.StatusNotFound, "partition %d has no value at offset %d", r.Partition, r.Offset)
	}
	q.w.Header().Set("Content-Type", mediaBytes)
	q.w.Header().Set("Content-Disposition",
		fmt.Sprintf(`attachment; filename="%s-%d-%d.bin"`, r.Topic, r.Partition, r.Offset))
	_, _ = q.w.Write(r.Value) // the client may be gone
	return nil
}

// getRecord sends a whole record, which a read would cut at maxMessageBytes.
func getRecord(q *request) error {
	r, err := q.record()
	if err != nil {
		return err
	}
	t, err := q.topic(acl.Read)
	if err != nil {
		return err
	}

	m := &message{Record: messages.FromKafka(r), Size: messages.Size(r)}
	if err := q.decodeInto(m, q.decoder(t), r, math.MaxInt); err != nil {
		return err
	}
	writeJSON(q.w, http.StatusOK, m)
	return nil
}

type produceAgainRequest struct {
	Topic     string `json:"topic,omitempty" doc:"By default, the record's own."`
	Partition *int32 `json:"partition" doc:"By default, the record's own in its own topic, and otherwise by the key."`
}

type recordPosition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Warning   string `json:"warning,omitempty" doc:"The record lacks the encoding of the topic, or its key may be in another partition."`
}

// produceAgain copies a record's key, value and headers byte for byte. The copy has the current time.
func produceAgain(q *request, to produceAgainRequest) (p recordPosition, err error) {
	source := q.http.PathValue("topic")
	t, err := q.topicNamed(cmp.Or(units.Trim(to.Topic), source), acl.Write)
	if err != nil {
		return p, err
	} else if to.Partition != nil && (*to.Partition < 0 || *to.Partition >= t.Partitions) {
		return p, invalid("the partition must be from 0 to %d", t.Partitions-1)
	}
	original, err := q.record()
	if err != nil {
		return p, err
	}
	if t.Config.Compact && original.Key == nil {
		return p, errNoKey(t)
	}

	r := &kgo.Record{Topic: t.Name, Partition: messages.AnyPartition, Key: original.Key, Value: original.Value,
		Headers: original.Headers}
	if to.Partition != nil {
		r.Partition = *to.Partition
	} else if t.Name == source {
		r.Partition = original.Partition
	}

	warnings, err := q.placeByKey(t, r)
	if err != nil {
		return p, err
	}
	if err := q.write(r); err != nil {
		return p, explainRefusal(t, err)
	}

	warnings = append(warnings, q.unencodedParts(t, r)...)
	return recordPosition{t.Name, r.Partition, r.Offset, strings.Join(warnings, "; ")}, nil
}

// write produces a record of any size. A large one is compressed, since it may have passed max.message.bytes only in
// that form.
func (q *request) write(r *kgo.Record) error {
	const largeBytes = 64 << 10
	codec := kgo.NoCompression()
	if messages.Size(r) > largeBytes {
		codec = kgo.GzipCompression() // which every client can read
	}
	client, err := q.Client(security.CallerFrom(q.ctx), append(clientOptions(),
		kgo.ProducerBatchMaxBytes(kafkaadmin.MaxFrameBytes), kgo.ProducerBatchCompression(codec))...)
	if err != nil {
		return err
	}
	defer client.Close()
	return messages.Send(q.ctx, client, r)
}

func emptyTopic(q *request) (*topics.TrimResult, error) {
	t, err := q.topic(acl.Delete)
	if err != nil {
		return nil, err
	}
	result, err := topics.Trim(q.ctx, q.kafka, topics.TrimOptions{Selection: kafkaadmin.Selection{Topic: t.Name}})
	if errors.Is(err, topics.ErrCompacted) {
		return nil, failure(http.StatusConflict, "a topic with cleanup.policy=compact cannot be emptied: "+
			"change that setting to compact,delete first")
	}
	return result, err
}
