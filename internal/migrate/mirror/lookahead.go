package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/rebatch"
)

// tryNext stops the topics whose next records no copy could pass. A copy in another process stores no reason when it
// stops, so the status must find it again.
func (m *Move) tryNext(ctx context.Context, parts []*partition) {
	for some := range slices.Chunk(parts, samplesAtOnce) {
		var mu sync.Mutex
		large := map[*partition]record.Record{}
		m.clusters.fetch(ctx, source, some, reading{
			FetchOptions: migrate.FetchOptions(sampleBytes, fetchWait),
			offset:       (*partition).fetchOffset,
			take: func(p *partition, resp *kmsg.FetchResponseTopicPartition) error {
				batches, _, err := p.skips.committed(resp, p.fetchOffset())
				if err != nil {
					return err
				}
				mu.Lock()
				defer mu.Unlock()
				return eachRecord(batches, func(r *record.Record, _ batch.Codec) {
					if size(r) > max(rebatch.MaxBytes, size(new(large[p]))) && r.Offset >= p.next {
						copied := detached(r)
						copied.Value = slices.Clone(r.Value)
						large[p] = copied
					}
				})
			},
		})
		for p, r := range large {
			m.clusters.offer(ctx, p, r)
		}
	}
	m.settle(parts)
}

func size(r *record.Record) int { return len(r.Key) + len(r.Value) + len(r.Headers) }

// unreachedOffset is where no log ends.
const unreachedOffset = 1 << 61

// offer fails a partition if the target's limits refuse a record. The target checks them before it finds that the
// offset does not fit, so nothing is appended.
func (cs clusters) offer(ctx context.Context, p *partition, r record.Record) {
	offset := r.Offset
	r, _ = repaired(r)
	r.Offset = unreachedOffset
	var out rebatch.Builder
	out.Put(&r, batch.None)
	c := chunk{Range: mirrorwire.Range{From: r.Offset, To: r.Offset + 1}, batches: out.Finish()}
	cs.produce(ctx, []*partition{p}, map[*partition]chunk{p: c}, (*partition).appended)
	if f := p.failure.Swap(nil); f != nil && errors.Is(f.err, kerr.MessageTooLarge) {
		cause := explained(kerr.MessageTooLarge, fmt.Sprintf("its record of %d bytes is too large", size(&r)))
		p.split = true // it is alone already
		p.fail(target, batchError{offset, offset, cause})
	}
}

const raiseLimit = "raise the limit that the target's log names"

// addOddRecords names the records that will not be copied as they are, as far as that needs no reading of the logs.
func (p *Plan) addOddRecords(ctx context.Context, m *Move) error {
	topics := m.sorted(NotStarted, Mirroring)
	limits, err := m.clusters.readSettings(ctx, source, names(topics), "max.message.bytes")
	if err != nil {
		return err
	}
	var parts []*partition
	for _, t := range topics {
		parts = append(parts, t.parts...)
		limit, _ := strconv.Atoi(limits[t.name].Values["max.message.bytes"]) // 0 if it is unknown
		if limit > batch.DefaultMaxDecompressed {
			p.Notef("topic %s allows records of %d bytes: once its mirror exists, 'korvet doctor' at the "+
				"target says whether they fit there", t.name, limit)
		}
	}
	var mu sync.Mutex
	first := map[*partition]int64{}
	beyond := kafkaadmin.LogOffset{Timestamp: batch.MaxTableTimestamp + 1, Isolation: kafkaadmin.ReadCommitted}
	m.clusters.list(ctx, source, parts, beyond, func(part *partition, offset int64) {
		mu.Lock()
		defer mu.Unlock()
		first[part] = offset
	})
	for _, part := range parts {
		part.failure.Store(nil) // the copy reports these records too
		if offset, listed := first[part]; listed && offset >= 0 {
			p.Notef("topic %s, partition %d, first at offset %d: %s", part.topic.name, part.index, offset,
				migrate.TimestampRepair)
		}
	}
	return nil
}
