package api

import (
	"sync"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// topicView is a topic with its effective settings, parsed once per version of the topic.
type topicView struct {
	*metadata.Topic
	topicconfig.Effective
	// recompress is set if batches are stored with codec and level regardless of the producer's compression.
	recompress bool
	codec      batch.Codec
	level      int
	// values is how the topic's values are stored.
	values partition.Values
	// largeBatch tells fetches how much memory to reserve.
	largeBatch recentSize
}

// ref names one of the topic's partitions.
func (v *topicView) ref(p int32) partition.Ref {
	return partition.Ref{Topic: v.Name, ID: v.ID, Partition: p}
}

func (v *topicView) has(p int32) bool { return p >= 0 && p < v.Partitions }

// effectiveCache caches views by topic name. A view is valid as long as Topics returns the same *metadata.Topic.
type effectiveCache struct {
	mu     sync.RWMutex
	byName map[string]*topicView
}

// minCachedViews is the cache size below which it is never cleared. From that size on, it is cleared when it holds more
// than twice as many views as there are topics.
const minCachedViews = 128

// segment returns the policy for sealing a partition's open segment.
func (v *topicView) segment() partition.SegmentPolicy {
	if !v.Segmented {
		return partition.SegmentPolicy{}
	}
	return partition.SegmentPolicy{Bytes: v.SegmentBytes, Ms: v.SegmentMs}
}

func (v *topicView) levelOf(c batch.Codec) int {
	switch c {
	case batch.Gzip:
		return v.GzipLevel
	case batch.LZ4:
		return v.LZ4Level
	case batch.Zstd:
		return v.ZstdLevel
	}
	return batch.DefaultLevel
}
