package keyroute

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

// sampleBytes bounds the records that SampleHash reads.
const sampleBytes = 16 << 20

var errUnknownHash = errors.New("the topic's keys do not show which partitioner its producers use")

// SampleHash returns the hash that has placed a topic's first keys, or Java's if it has none. It is for writers that
// cannot afford a Router. If ctx ends, it judges by the keys that it has read.
func SampleHash(ctx context.Context, client *kgo.Client, topic string, partitions int) (kgo.PartitionerHasher, error) {
	sample := newRouter(Options{Topic: topic, Partitions: partitions})
	query := messages.Query{Topic: topic, Uncommitted: true, MaxScanned: sampleKeys, MaxBytes: sampleBytes}
	_, err := messages.Read(ctx, client, query, sample.note)
	if err != nil && sample.hashes.keys == 0 {
		return nil, fmt.Errorf("read the topic's keys: %w", err)
	}

	hash := sample.hashes.winner()
	if hash == nil {
		return nil, errUnknownHash
	}
	return hash, nil
}
