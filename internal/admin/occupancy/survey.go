package occupancy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/freshness"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	// pinningAge is from when on an open transaction counts as the reason why records stay.
	pinningAge = 5 * time.Second
	// detailTimeout bounds reading transactions and copy failures, whose keys may be on a shard that is down.
	detailTimeout = time.Second
)

// Source reads reports from Redis alone, so any process gets the same. It is safe for concurrent use.
type Source struct {
	Namespace string
	Metadata  rueidis.Client
	Messages  *redisstream.Store
}

// footprint is the part of a topic that is on one primary.
type footprint struct {
	redisstream.Footprint
	topic      *metadata.Topic
	partitions []int32
	// In the order of partitions:
	keys           []redisstream.Keys
	partitionBytes []int64
}

// Read describes a primary. If transactions or copy failures cannot be read, the report lacks those pins.
func (s Source) Read(ctx context.Context, shard string, topics []*metadata.Topic) (*Report, error) {
	footprints, err := s.measure(ctx, shard, topics)
	if err != nil {
		return nil, fmt.Errorf("measure topics: %w", err)
	}
	r := &Report{}
	r.Shard = shard
	if r.Used, r.Limit, err = s.Messages.MemoryOf(ctx, shard); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	measured := make([]*metadata.Topic, len(footprints))
	for i, f := range footprints {
		measured[i] = f.topic
	}
	failures, _ := freshness.Source(s).Failures(ctx, measured)
	open, _ := txncoord.ReadOpen(ctx, s.Metadata, s.Namespace, detailTimeout)
	now := time.Now()
	for _, f := range footprints {
		t := f.explain(open, failures[f.topic.ID], now)
		t.division = s.divide(ctx, f, open)
		t.Bytes = min(t.Bytes, r.Used) // MEMORY USAGE can be some percent too high
		r.Topics = append(r.Topics, t)
	}
	slices.SortFunc(r.Topics, func(a, b Topic) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
	return r, nil
}

func (s Source) measure(ctx context.Context, shard string, topics []*metadata.Topic) ([]*footprint, error) {
	var footprints, owners []*footprint
	var keys []redisstream.Keys
	for _, t := range topics {
		f := &footprint{topic: t}
		for p := range t.Partitions {
			if k := redisstream.NewKeys(s.Namespace, t.Name, p); s.Messages.ShardOf(k.Stream) == shard {
				keys, owners, f.partitions = append(keys, k), append(owners, f), append(f.partitions, p)
				f.keys = append(f.keys, k)
			}
		}
		footprints = append(footprints, f)
	}
	measured, err := s.Messages.Footprints(ctx, keys)
	for i, m := range measured {
		owners[i].Bytes += m.Bytes
		owners[i].Copied += m.Copied
		owners[i].partitionBytes = append(owners[i].partitionBytes, m.Bytes)
	}
	return slices.DeleteFunc(footprints, func(f *footprint) bool { return f.Bytes == 0 }), err
}

// explain finds a topic's pin, given the open transactions and why its copies fail, if they do.
func (f *footprint) explain(open map[string]txn.State, failure string, now time.Time) Topic {
	c := &f.topic.Config
	t := Topic{Name: f.topic.Name, Bytes: f.Bytes}
	copied := c.RemoteStorage && !c.RemoteCopyDisable
	if copied && failure != "" {
		t.Pin, t.Error = Store, failure
		return t
	}
	if copied || c.Compact { // retention does not wait for transactions
		f.findTransaction(&t, open, now)
	}
	switch {
	case t.TransactionalID != "":
		t.Pin = Transaction
	case c.CompactsInRedis():
		t.Pin = Compaction
	case copied && f.Copied <= f.Bytes/2:
		t.Pin = Copy
	case copied, c.RetentionBytes >= 0:
		t.Pin = Retention
	default:
		t.Pin = NoTier
	}
	return t
}

// findTransaction describes the oldest transaction that has been open on the partitions for pinningAge.
func (f *footprint) findTransaction(t *Topic, open map[string]txn.State, now time.Time) {
	id, state := f.oldestTransaction(open)
	if age := now.Sub(time.UnixMilli(state.StartMs)); id != "" && age >= pinningAge {
		t.TransactionalID, t.Age, t.Timeout = id, age, time.Duration(state.TimeoutMs)*time.Millisecond
	}
}
