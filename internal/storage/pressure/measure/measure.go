// Package measure takes the snapshots of package pressure. It finds the topics that use a Redis primary's memory, and
// what keeps each from releasing it.
package measure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	// pinningAge is from when on an open transaction counts as the reason why records stay.
	pinningAge = 5 * time.Second
	// DetailTimeout bounds reading transactions and copy failures, whose keys may be on a shard that is down.
	DetailTimeout = time.Second
)

// Source measures from Redis alone, so any process gets the same results. It is safe for concurrent use.
type Source struct {
	Namespace string
	Redis     *redisstream.Store
	// Failures reads why the last copy failed, for those of the topics whose copies fail.
	Failures func(ctx context.Context, topics []*metadata.Topic) (map[uuid.UUID]string, error)
	// Transactions reads the open transactions of all coordinators.
	Transactions func(ctx context.Context) ([]Transaction, error)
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

// Snapshot describes a primary. If transactions or copy failures cannot be read, it lacks those pins.
func (s Source) Snapshot(ctx context.Context, shard string, topics []*metadata.Topic) (*pressure.Snapshot, error) {
	footprints, err := s.footprints(ctx, shard, topics)
	if err != nil {
		return nil, fmt.Errorf("measure topics: %w", err)
	}
	used, limit, err := s.Redis.MemoryOf(ctx, shard)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, DetailTimeout)
	defer cancel()
	measured := make([]*metadata.Topic, len(footprints))
	for i, f := range footprints {
		measured[i] = f.topic
	}
	failures, _ := s.Failures(ctx, measured)
	open, _ := s.Transactions(ctx)
	now := time.Now()
	snapshot := &pressure.Snapshot{Usage: pressure.Usage{Used: used, Limit: limit, Shard: shard}}
	for _, f := range footprints {
		t := f.explain(open, failures[f.topic.ID], now)
		s.divide(ctx, &t, f, open)
		t.Bytes = min(t.Bytes, used) // MEMORY USAGE can be some percent too high
		snapshot.Topics = append(snapshot.Topics, t)
	}
	slices.SortFunc(snapshot.Topics, func(a, b pressure.Topic) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
	return snapshot, nil
}

// SharedBytes returns the memory that the shared ones among topics use on a primary.
func (s Source) SharedBytes(ctx context.Context, shard string, topics []*metadata.Topic) (total int64, err error) {
	shared := slices.DeleteFunc(slices.Clone(topics), func(t *metadata.Topic) bool {
		return t.Config.Layout != record.SharedLayout
	})
	footprints, err := s.footprints(ctx, shard, shared)
	for _, f := range footprints {
		total += f.Bytes
	}
	return total, err
}

// footprints measures the topics that have keys on a primary.
func (s Source) footprints(ctx context.Context, shard string, topics []*metadata.Topic) ([]*footprint, error) {
	var footprints, owners []*footprint
	var keys []redisstream.Keys
	for _, t := range topics {
		f := &footprint{topic: t}
		for p := range t.Partitions {
			k := redisstream.NewKeys(s.Namespace, t.Name, p)
			if s.Redis.ShardOf(k.Stream) != shard {
				continue
			}
			keys = append(keys, k)
			owners = append(owners, f)
			f.partitions = append(f.partitions, p)
			f.keys = append(f.keys, k)
		}
		footprints = append(footprints, f)
	}
	measured, err := s.Redis.Footprints(ctx, keys)
	for i, m := range measured {
		owners[i].Bytes += m.Bytes
		owners[i].Copied += m.Copied
		owners[i].partitionBytes = append(owners[i].partitionBytes, m.Bytes)
	}
	return slices.DeleteFunc(footprints, func(f *footprint) bool { return f.Bytes == 0 }), err
}

// explain finds a topic's pin, given the open transactions and why its copies fail, if they do.
func (f *footprint) explain(open []Transaction, failure string, now time.Time) pressure.Topic {
	c := &f.topic.Config
	t := pressure.Topic{Name: f.topic.Name, Bytes: f.Bytes, Copied: c.RemoteStorage && !c.RemoteCopyDisable}
	if t.Copied && failure != "" {
		t.Pin, t.Error = pressure.PinStore, failure
		return t
	}
	oldest := f.oldestTransaction(open)
	waits := t.Copied || c.Compact // retention does not wait for transactions
	switch {
	case waits && oldest != nil && now.Sub(oldest.Began) >= pinningAge:
		t.Pin = pressure.PinTransaction
		t.TransactionalID = oldest.ID
		t.Age, t.Timeout = now.Sub(oldest.Began), oldest.Timeout
	case c.CompactsInRedis():
		t.Pin = pressure.PinCompaction
	case t.Copied && f.Copied <= f.Bytes/2:
		t.Pin = pressure.PinCopy
	case t.Copied, c.RetentionBytes >= 0:
		t.Pin = pressure.PinRetention
	default:
		t.Pin = pressure.PinNoTier
	}
	return t
}
