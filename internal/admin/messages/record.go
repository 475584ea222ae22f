// Package messages reads, searches and writes a topic's records through the Kafka protocol.
package messages

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Record is the JSON form of a record. A key or value is text unless its encoding says "base64" or, in input, "hex".
type Record struct {
	Topic         string   `json:"topic"`
	Partition     *int32   `json:"partition"` // nil in input: the producer chooses
	Offset        int64    `json:"offset"`
	Timestamp     int64    `json:"timestamp"` // Unix milliseconds; 0 in input: now
	Key           *string  `json:"key"`
	KeyEncoding   string   `json:"key_encoding,omitempty"`
	Value         *string  `json:"value"`
	ValueEncoding string   `json:"value_encoding,omitempty"`
	Headers       []Header `json:"headers"`
}

// Header is a header of a Record.
type Header struct {
	Key           string  `json:"key"`
	Value         *string `json:"value"`
	ValueEncoding string  `json:"value_encoding,omitempty"`
}

// FromKafka returns the JSON form of r, which shares no memory with it.
func FromKafka(r *kgo.Record) Record {
	out := Record{Topic: r.Topic, Partition: new(r.Partition), Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
		Headers: []Header{}}
	out.Key, out.KeyEncoding = encode(r.Key)
	out.Value, out.ValueEncoding = encode(r.Value)
	for _, h := range r.Headers {
		value, encoding := encode(h.Value)
		out.Headers = append(out.Headers, Header{strings.Clone(h.Key), value, encoding})
	}
	return out
}

// ToKafka returns a record for a client with Partitioner.
func (r Record) ToKafka() (out *kgo.Record, err error) {
	out = &kgo.Record{Topic: r.Topic, Partition: AnyPartition}
	if r.Partition != nil {
		out.Partition = *r.Partition
		if out.Partition < 0 {
			return nil, errors.New("the partition must not be negative")
		}
	}
	if r.Timestamp > kafkaadmin.MaxKgoTimestamp || r.Timestamp < -kafkaadmin.MaxKgoTimestamp {
		return nil, fmt.Errorf("the timestamp %d is not between the years 1678 and 2262: write milliseconds since "+
			"1970, not microseconds or nanoseconds", r.Timestamp)
	}
	if r.Timestamp != 0 {
		out.Timestamp = time.UnixMilli(r.Timestamp)
	}
	out.Key, err = decode(r.Key, r.KeyEncoding)
	if err != nil {
		return nil, fmt.Errorf("decode the key: %w", err)
	}
	out.Value, err = decode(r.Value, r.ValueEncoding)
	if err != nil {
		return nil, fmt.Errorf("decode the value: %w", err)
	}
	for _, h := range r.Headers {
		value, err := decode(h.Value, h.ValueEncoding)
		if err != nil {
			return nil, fmt.Errorf("decode header %q: %w", h.Key, err)
		}
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: value})
	}
	return out, nil
}

func encode(data []byte) (text *string, encoding string) {
	switch {
	case data == nil:
		return nil, ""
	case utf8.Valid(data):
		return new(string(data)), ""
	}
	return new(base64.StdEncoding.EncodeToString(data)), "base64"
}

func decode(text *string, encoding string) ([]byte, error) {
	switch {
	case text == nil:
		return nil, nil
	case encoding == "":
		return []byte(*text), nil
	case encoding == "base64":
		return base64.StdEncoding.DecodeString(strings.Join(strings.Fields(*text), ""))
	case encoding == "hex":
		return hex.DecodeString(strings.Join(strings.Fields(*text), ""))
	}
	return nil, fmt.Errorf("unknown encoding %q: use base64 or hex, or none for text", encoding)
}

// Size returns the bytes of a record's key, value and headers.
func Size(r *kgo.Record) int {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

// AnyPartition in a record lets Partitioner choose as the Java client does: by the key's hash, if there is a key.
const AnyPartition = -1

// Partitioner is the client option that sends each record to the partition that it names.
func Partitioner() kgo.Opt { return kgo.RecordPartitioner(partitioner{}) }

type partitioner struct{ kgo.TopicPartitioner }

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return partitioner{kgo.UniformBytesPartitioner(64<<10, false, true, nil).ForTopic(topic)}
}

func (p partitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition != AnyPartition || p.TopicPartitioner.RequiresConsistency(r)
}

func (p partitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if r.Partition != AnyPartition {
		return int(r.Partition)
	}
	return p.TopicPartitioner.(kgo.TopicBackupPartitioner).PartitionByBackup(r, n, backup)
}

// Write is Send that returns the record with its partition and offset.
func Write(ctx context.Context, client *kgo.Client, r *kgo.Record) (Record, error) {
	if err := Send(ctx, client, r); err != nil {
		return Record{}, err
	}
	return FromKafka(r), nil
}

// Send produces one record. If ctx ends first, it may still be stored, and the client may still change r.
func Send(ctx context.Context, client *kgo.Client, r *kgo.Record) error {
	done := make(chan error, 1) // an idempotent producer ignores ctx once the record was sent
	client.Produce(ctx, r, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		if err != nil {
			return kafkaadmin.TopicError("produce to", r.Topic, err, "")
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the record was not acknowledged, and may or may not be stored: %w", ctx.Err())
	}
}

// BatchBytes is the size that kgo compares with the limit for an uncompressed batch of one record.
func BatchBytes(r *kgo.Record) int {
	const batchHeader, batchLength, attributesAndDeltas = 61, 4, 3
	withLength := func(n int) int { return kbin.VarlongLen(int64(n)) + n }

	size := attributesAndDeltas + withLength(len(r.Key)) + withLength(len(r.Value)) + kbin.VarlongLen(int64(len(r.Headers)))
	for _, h := range r.Headers {
		size += withLength(len(h.Key)) + withLength(len(h.Value))
	}
	return batchLength + batchHeader + withLength(size)
}
