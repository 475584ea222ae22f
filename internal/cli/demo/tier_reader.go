package demo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	tierSample  = 100  // records that are sampled to estimate the values of a segment
	tierNodes   = 1000 // nodes of an open segment that are measured
	tierStreams = 32   // sealed segments that one Read samples
)

// TierReader reads the segments of a topic. It is not safe for concurrent use.
type TierReader struct {
	store  *redisstream.Store
	client rueidis.Client // for the samples
	keys   []redisstream.Keys
	newest string               // key of the topic's newest dictionary
	means  map[string]valueMean // of the sampled sealed segments, by key
}

// NewTierReader reads a topic through store and client, which the caller closes.
func NewTierReader(
	store *redisstream.Store, client rueidis.Client, namespace, topic string, partitions int,
) *TierReader {
	t := &TierReader{store: store, client: client, newest: dictionary.NewKeys(namespace, topic, "").Newest,
		means: map[string]valueMean{}}
	for p := range partitions {
		t.keys = append(t.keys, redisstream.NewKeys(namespace, topic, int32(p)))
	}
	return t
}

// Read reports how each partition is stored. It leaves Tier.Codec empty.
func (t *TierReader) Read(ctx context.Context) (Tier, error) {
	statuses, err := t.store.ReadStatuses(ctx, t.keys)
	if err != nil {
		return Tier{}, fmt.Errorf("read the partitions: %w", err)
	}
	const first, each = 1, 3
	b := t.client.B
	commands := rueidis.Commands{b().Exists().Key(t.newest).Build()}
	for _, k := range t.keys {
		commands = append(commands,
			b().MemoryUsage().Key(k.Stream).Samples(tierNodes).Build(),
			b().Xrange().Key(k.Stream).Start("-").End("+").Count(tierSample/2).Build(),
			b().Xrevrange().Key(k.Stream).End("+").Start("-").Count(tierSample/2).Build())
	}
	replies := t.client.DoMulti(ctx, commands...)
	dictionaries, err := replies[0].AsInt64()
	if err != nil {
		return Tier{}, fmt.Errorf("check for a dictionary: %w", err)
	}
	tier := Tier{Dictionary: dictionaries > 0}
	for p := range statuses {
		l := logOf(&statuses[p])
		r := replies[first+each*p:]
		if err := cmp.Or(statuses[p].Err, measureOpen(&l.Open, r[0], r[1], r[2])); err != nil {
			return Tier{}, fmt.Errorf("read the status of partition %d: %w", p, err)
		}
		tier.Logs = append(tier.Logs, l)
	}
	return tier, t.estimateValues(ctx, tier.Logs)
}

// logOf returns a log without the sizes that need a sample.
func logOf(status *redisstream.PartitionStatus) Log {
	age := func(ms uint64) time.Duration {
		return time.Duration(status.Now-min(ms, status.Now)) * time.Millisecond
	}
	end := redisstream.EndOffset(status.LastSeq)
	l := Log{Start: status.LogStart, Tiered: status.TieredEnd}
	l.Open = Segment{Number: status.Open, First: end, Next: end, Referenced: status.Referenced}
	if status.Length > 0 {
		l.Open.First = min(status.FirstOffset, end)
		l.Open.Age = age(status.First.Ms)
	}
	for _, s := range status.Segments {
		l.Sealed = append(l.Sealed, Segment{Number: s.Number, First: s.Base, Next: s.Last + 1, Bytes: max(0, s.Bytes),
			Referenced: s.Referenced, Age: age(s.FirstMs)})
	}
	return l
}

// measureOpen fills in the sizes of the open segment, if it has any records.
func measureOpen(s *Segment, size, oldest, newest rueidis.RedisResult) error {
	first, err := oldest.AsXRange()
	if err != nil {
		return err
	}
	last, err := newest.AsXRange()
	if err != nil || len(first) == 0 || len(last) == 0 {
		return err
	}
	meanOf(slices.Concat(first, last)).fill(s)
	s.Bytes, err = size.AsInt64()
	return err
}

// estimateValues fills in the value sizes of sealed segments. It samples up to tierStreams segments that are not cached
// yet.
func (t *TierReader) estimateValues(ctx context.Context, logs []Log) error {
	var commands rueidis.Commands
	var unread []*Segment
	var names []string
	known := map[string]valueMean{}
	for p := range logs {
		for i := range slices.Backward(logs[p].Sealed) {
			s := &logs[p].Sealed[i]
			name := t.keys[p].Segment(s.Number)
			if mean, ok := t.means[name]; ok {
				known[name] = mean
				mean.fill(s)
			} else if len(commands) < tierStreams {
				commands = append(commands,
					t.client.B().Xrange().Key(name).Start("-").End("+").Count(tierSample).Build())
				unread = append(unread, s)
				names = append(names, name)
			}
		}
	}
	t.means = known
	for i, r := range t.client.DoMulti(ctx, commands...) {
		entries, err := r.AsXRange()
		if err != nil {
			return fmt.Errorf("read %s: %w", names[i], err)
		}
		if len(entries) > 0 { // otherwise it was dropped meanwhile
			known[names[i]] = meanOf(entries)
			known[names[i]].fill(unread[i])
		}
	}
	return nil
}

// valueMean is the mean size of some records' values in bytes, as they were produced and as they are stored.
type valueMean struct{ produced, stored float64 }

// meanOf takes each value's original size from its zstd frame. Other values count with their stored size.
func meanOf(entries []rueidis.XRangeEntry) valueMean {
	var m valueMean
	for _, e := range entries {
		stored := e.FieldValues["value"]
		size, err := compress.FrameSize([]byte(stored))
		if err != nil {
			size = len(stored)
		}
		m.produced += float64(size) / float64(len(entries))
		m.stored += float64(len(stored)) / float64(len(entries))
	}
	return m
}

// fill extrapolates the mean to all records of a segment.
func (m valueMean) fill(s *Segment) {
	records := float64(s.Next - s.First)
	s.Values, s.Stored = int64(m.produced*records), int64(m.stored*records)
}
