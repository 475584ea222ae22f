package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// addSizes measures the sources and estimates their Redis memory.
func (p *Plan) addSizes(ctx context.Context, m *Move) error {
	topics := m.sorted(NotStarted, Mirroring)
	var samples map[*topic]*sample
	err := migrate.RetryStep(ctx, func() (err error) {
		samples, err = m.clusters.sampleTopics(ctx, topics)
		if err != nil {
			_ = m.refresh(ctx) // for the leaders; the next attempt reports a failure that lasts
		}
		return err
	})
	if err != nil {
		return err
	}
	bytes := m.clusters.sourceBytes(ctx)
	for i := range p.Topics {
		one := &p.Topics[i]
		s := samples[m.topics[one.Topic]]
		if s == nil {
			continue
		}
		if size, known := bytes[one.Topic]; known {
			one.Bytes = size
		}
		one.Offsets = s.offsets
		one.RedisBytes = s.estimate(record.LayoutNamed(one.Layout), one.Bytes)
		if !one.Tiered && one.State == NotStarted {
			p.RedisBytes += one.RedisBytes
		}
	}
	return nil
}

// sample describes a topic, and the first records of its longest partition.
type sample struct {
	offsets int64 // of the whole topic
	tiered  bool  // the source's brokers do not have all of it

	covered, fetched     int64 // offsets and bytes of the sample
	asRecords, asBatches int64 // its Redis memory
}

// estimate extrapolates by size if that is known, since the gaps of a compacted topic are mostly at its start.
func (s *sample) estimate(layout record.Layout, bytes int64) int64 {
	cost := s.asRecords
	if layout != record.RecordLayout {
		cost = s.asBatches
	}
	switch {
	case s.covered == 0 || layout == record.SharedLayout:
		return 0
	case bytes >= 0 && !s.tiered:
		return int64(float64(cost) * float64(bytes) / float64(s.fetched))
	}
	return int64(float64(cost) * float64(s.offsets) / float64(s.covered))
}

const (
	sampleBytes   = 1 << 20
	samplesAtOnce = migrate.MaxFetchBytes / sampleBytes
)

func (cs clusters) sampleTopics(ctx context.Context, topics []*topic) (map[*topic]*sample, error) {
	tiers, err := cs.readSettings(ctx, source, names(topics), "remote.storage.enable")
	if err != nil {
		return nil, err
	}
	var parts, longest []*partition
	for _, t := range topics {
		parts = append(parts, t.parts...)
	}
	cs.list(ctx, source, parts, kafkaadmin.LogStart, (*partition).setSourceStart)
	cs.list(ctx, source, parts, kafkaadmin.LastStable, (*partition).setSourceStable)
	length := func(p *partition) int64 { return p.sourceStable.Load() - p.sourceStart.Load() }
	samples := map[*topic]*sample{}
	for _, t := range topics {
		samples[t] = &sample{tiered: tiers[t.name].Values["remote.storage.enable"] == "true"}
		for _, p := range t.parts {
			samples[t].offsets += length(p)
		}
		if samples[t].offsets > 0 {
			longest = append(longest,
				slices.MaxFunc(t.parts, func(a, b *partition) int { return cmp.Compare(length(a), length(b)) }))
		}
	}
	cs.readSamples(ctx, longest, samples)
	for _, p := range parts {
		if f := p.failure.Swap(nil); f != nil {
			err = fmt.Errorf("read topic %s, partition %d: %w", p.topic.name, p.index, p.withSkipAdvice(f.err))
		}
	}
	return samples, err
}

// readSamples fetches from several partitions at once, and then alone from those that got nothing.
func (cs clusters) readSamples(ctx context.Context, parts []*partition, samples map[*topic]*sample) {
	from := func(p *partition) int64 { return p.skips.after(p.sourceStart.Load(), p.sourceStable.Load()) }
	r := reading{
		FetchOptions: migrate.FetchOptions(sampleBytes, fetchWait),
		offset:       from,
		take: func(p *partition, resp *kmsg.FetchResponseTopicPartition) error {
			return samples[p.topic].read(resp, from(p), p.skips)
		},
	}
	for _, n := range []int{samplesAtOnce, 1} {
		for some := range slices.Chunk(parts, n) {
			cs.fetch(ctx, source, some, r)
		}
		parts = slices.DeleteFunc(parts, func(p *partition) bool { return samples[p.topic].covered > 0 })
	}
}

func (s *sample) read(resp *kmsg.FetchResponseTopicPartition, from int64, skipped skips) error {
	for data := resp.RecordBatches; batch.FrameSize(data) > 0; data = data[batch.FrameSize(data):] {
		s.fetched += int64(batch.FrameSize(data))
	}
	batches, next, err := skipped.committed(resp, from)
	s.covered = next - from
	if err != nil {
		return err
	}
	for h, raw := range eachBatch(batches) {
		b, err := open(raw)
		if err != nil {
			return err
		}
		s.asRecords += pressure.Cost(int(b.Count), b.UncompressedLen)
		s.asBatches += pressure.Cost(1, h.Size)
		b.Release()
	}
	return nil
}

// sourceBytes returns the size of each topic's largest replicas. It is empty if the source does not tell.
func (cs clusters) sourceBytes(ctx context.Context) map[string]int64 {
	sizes, _ := cs[source].PartitionSizes(ctx, nil) // a plan can do without sizes
	bytes := map[string]int64{}
	for name, partitions := range sizes {
		for _, size := range partitions {
			bytes[name] += size
		}
	}
	return bytes
}
