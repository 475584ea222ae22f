package inspect

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// Live inspects single topics through a running broker's connections and caches. Unlike Source it never lists the
// store.
type Live struct {
	Namespace string
	Messages  *redisstream.Store
	Tier      *remote.Tier // nil if there is none
}

// Table describes a topic's table, without the partitions' Log. A failure is reported in its Problem.
func (l *Live) Table(ctx context.Context, entry metadata.Table, topic *metadata.Topic) *Table {
	f := &remote.Found{Table: entry, Open: l.Tier.Table(entry)}
	f.State, f.Err = f.Open.State(ctx)
	if f.Err == nil {
		f.About, f.Err = f.State.About()
	}
	known := &registry{remains: &metadata.StoredState{Topics: map[string]*metadata.Topic{topic.Name: topic}}}
	t := new(Source).table(ctx, f, known, true)
	if errors.Is(f.Err, chain.ErrNoTable) {
		t.State, t.Problem = StateReserved, ""
	}
	return t
}

// Range is the offsets from Start up to, but not including, End.
type Range struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// TierUsage is what one tier holds of a partition. A change of layout can leave several ranges.
type TierUsage struct {
	Ranges []Range `json:"ranges,omitempty"`
	Bytes  int64   `json:"bytes"`
}

func (t *TierUsage) add(start, end int64) {
	if last := len(t.Ranges) - 1; last >= 0 && t.Ranges[last].End == start {
		t.Ranges[last].End = end
	} else if start < end {
		t.Ranges = append(t.Ranges, Range{start, end})
	}
}

// Offsets counts the offsets in the ranges.
func (t TierUsage) Offsets() (n int64) {
	for _, r := range t.Ranges {
		n += r.End - r.Start
	}
	return n
}

// Usage says where a partition's records are. The table's offsets can overlap those of Redis and L0.
type Usage struct {
	Partition int32 `json:"partition"`
	Range
	Redis   TierUsage `json:"redis"` // Bytes includes references to L0
	L0      TierUsage `json:"l0"`
	Table   TierUsage `json:"table"`
	Lag     int64     `json:"table_lag"`    // offsets that are not in the table yet
	LagMs   int64     `json:"table_lag_ms"` // age of the oldest of them
	Problem string    `json:"problem,omitempty"`
}

// usageNodes is how many nodes of an open segment are measured.
const usageNodes = 16

// Usage describes up to count partitions of each topic, starting at first, in two round trips to Redis. tables is keyed
// by topic name. For a topic that is not in it, the table's range ends at the last verified copy and its size is 0.
// A table whose partitions are all described gets its LiveRows.
func (l *Live) Usage(
	ctx context.Context, topics []*metadata.Topic, tables map[string]*Table, first, count int32,
) (map[string][]Usage, error) {
	var keys []redisstream.Keys
	for _, t := range topics {
		for p := first; p < min(t.Partitions, first+count); p++ {
			keys = append(keys, redisstream.NewKeys(l.Namespace, t.Name, p))
		}
	}
	statuses, weights, err := measure(ctx, l.Messages, keys, usageNodes)
	if err != nil {
		return nil, err
	}
	all := map[string][]Usage{}
	i := 0
	for _, t := range topics {
		if table := tables[t.Name]; table != nil && first == 0 && t.Partitions <= count {
			table.setLiveRows(&t.Config, statuses[i:i+int(t.Partitions)])
		}

		for p := first; p < min(t.Partitions, first+count); p++ {
			status := &statuses[i]
			part := Part{End: status.TieredEnd}
			if table := tables[t.Name]; table != nil && int(p) < len(table.Partitions) {
				part = table.Partitions[p]
			}
			log := logOf(status, part.End, weights[i], hexID(t.ID))
			u := Usage{Partition: p, Range: Range{log.Start, log.End}, Problem: log.Problem}
			if log.End > 0 {
				u.addSegments(status, weights[i])
				u.Table.add(log.Start, min(part.End, log.End))
			}
			u.Table.Bytes = part.Bytes - part.HistoryBytes
			if t.Config.RemoteStorage {
				u.Lag, u.LagMs = log.Lag, log.LagMs
			}
			all[t.Name] = append(all[t.Name], u)
			i++
		}
	}
	return all, nil
}

// addSegments counts a segment as L0 if it has any reference.
func (u *Usage) addSegments(status *redisstream.PartitionStatus, openBytes int64) {
	next := max(status.LogStart, status.LocalStart)
	add := func(end, bytes, referenced int64) {
		tier := &u.Redis
		if referenced > 0 {
			tier = &u.L0
		}
		end = max(next, end)
		tier.add(next, end)
		u.Redis.Bytes += max(0, bytes)
		u.L0.Bytes += referenced
		next = end
	}
	for _, s := range status.Segments {
		add(s.Last+1, s.Bytes, s.Referenced)
	}
	add(u.End, openBytes, status.Referenced)
}
