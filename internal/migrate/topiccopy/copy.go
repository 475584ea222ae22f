package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// After maxEmptyFetches consecutive empty fetches below the log end, the rest of the log counts as a gap. Only entries
// deleted by hand leave such a gap, and verification would find any records in it.
const maxEmptyFetches = 10

// Copy copies the source up to its current end. With follow it continues until ctx ends, or until another run takes
// over, for which it returns ErrTakenOver.
func (m *Migration) Copy(ctx context.Context, follow bool) error {
	if m.state.cutover != nil {
		return fmt.Errorf("copy topic %s: %w on %s", m.o.Source, migrate.ErrCutOver,
			m.state.cutover.At.Format(time.RFC3339))
	}
	goal, err := listOffsets(ctx, m.o.From, m.source, kafkaadmin.LastStable)
	if err != nil {
		return err
	}
	for turn := 0; follow || len(m.behindPartitions(goal)) > 0; turn++ {
		idle, err := m.read(ctx)
		if err != nil {
			return err
		}
		if err := m.sendRound(ctx, turn); err != nil {
			return err
		}
		m.reporter.Tick()
		if !idle {
			continue
		}
		takenOver, err := m.journal.takenOver(ctx)
		if err != nil {
			return err
		}
		if takenOver {
			return ErrTakenOver
		}
	}
	m.reporter.Flush()
	return nil
}

// read refills the queues that are at least half empty. If all are empty, it waits briefly for records, and reports
// whether none came.
func (m *Migration) read(ctx context.Context) (idle bool, err error) {
	from := map[int32]int64{}
	wait := m.o.Follow
	for _, q := range m.queues {
		if 2*len(q.records) <= q.got {
			from[q.partition] = q.next
		}
		if len(q.records) > 0 {
			wait = 0
		}
	}
	got, err := fetch(ctx, m.o.From, m.source, from, wait)
	if err != nil {
		return false, err
	}
	idle = wait > 0
	for p, f := range got {
		q := m.queues[p]
		advanced := f.next > q.next
		idle = idle && !advanced
		q.records = append(q.records, f.records...)
		q.got = len(f.records)
		q.next, q.end = f.next, f.end
		if advanced || wait == 0 || q.next >= q.end {
			q.empty = 0
		} else {
			q.empty++
		}
		if q.empty >= maxEmptyFetches {
			q.next = q.end
		}
	}
	return idle, nil
}

// sendRound journals a round of the queued records, if there are any, and appends it. Each turn starts at a different
// partition.
func (m *Migration) sendRound(ctx context.Context, turn int) error {
	b := newRoundBuilder(m.place, m.limit, m.ends)
	for i := range m.queues {
		b.takeFrom(m.queues[(turn+i)%len(m.queues)])
	}
	if len(b.round.Slices) == 0 {
		return nil
	}
	round, batches, err := b.finish(m.journal.producer)
	if err != nil {
		return err
	}
	if err := m.record(ctx, Entry{Round: round}); err != nil {
		return err
	}
	m.done.Records += int64(b.records)
	m.done.Bytes += int64(b.bytes)
	return m.deliver(ctx, round.Parts, batches)
}

// deliver appends the batches and checks that they got the offsets in parts.
func (m *Migration) deliver(ctx context.Context, parts []Part, batches map[int32][]byte) error {
	if len(batches) == 0 {
		return nil
	}
	bases, err := produce(ctx, m.o.To, m.target, batches)
	if err != nil {
		return err
	}
	for _, p := range parts {
		if bases[p.Target] != p.Base {
			return fmt.Errorf("partition %d of %s: records are at offset %d, not at %d: "+
				"another producer writes to it; stop that producer and save its records, "+
				"then delete the topic and %s, and start again", p.Target, m.target.Name,
				bases[p.Target], p.Base, JournalName(m.o.Target))
		}
		m.ends[p.Target] = p.Base + p.Count
	}
	return nil
}

// resume appends the batches that are in the journal but not in the target. The process that journaled them may still
// be sending them too; the broker discards the duplicate.
func (m *Migration) resume(ctx context.Context) error {
	ends, err := listOffsets(ctx, m.o.To, m.target, kafkaadmin.LastStable)
	if err != nil {
		return err
	}
	m.ends = ends
	missing := map[*Round][]intent{}
	for t, end := range ends {
		if one, ok := m.state.resolver.pending(int32(t), end); ok {
			missing[one.round] = append(missing[one.round], one)
			continue
		}
		if err := m.state.resolver.checkEnd(int32(t), end); err != nil {
			return fmt.Errorf("topic %s: %w; delete it and %s, and start again", m.target.Name, err,
				JournalName(m.o.Target))
		}
	}
	for round, parts := range missing {
		if err := m.resend(ctx, round, parts); err != nil {
			return err
		}
	}
	return nil
}

// resend appends the parts of a round that are missing from the target. If the source has dropped some of their
// records, the rest are journaled as a replacement round. A replacement batch is shorter than the original, so the log
// end shows which of the two was appended.
func (m *Migration) resend(ctx context.Context, round *Round, parts []intent) error {
	wanted := map[int32]bool{}
	announced := int64(0)
	for _, one := range parts {
		wanted[one.part.Target] = true
		announced += one.part.Count
	}
	again := newRoundBuilder(m.place, m.limit, m.ends)
	again.round.Replaces = true
	for _, s := range round.Slices {
		if err := m.rereadSlice(ctx, again, s, wanted); err != nil {
			return err
		}
	}
	left, batches, err := again.finish(m.journal.producer)
	if err != nil || len(left.Parts) == 0 {
		return err
	}
	if int64(again.records) < announced {
		if err := m.record(ctx, Entry{Round: left}); err != nil {
			return err
		}
	}
	return m.deliver(ctx, left.Parts, batches)
}

// rereadSlice reads a slice again and adds its records for the wanted target partitions.
func (m *Migration) rereadSlice(ctx context.Context, b *roundBuilder, s Slice, wanted map[int32]bool) error {
	records, err := readRange(ctx, m.o.From, m.source, s.Partition, s.From, s.To)
	if err != nil {
		return err
	}
	at := byOffset(records)
	placed := map[int32]*Runs{}
	for _, p := range s.Records {
		if !wanted[p.Target] {
			continue
		}
		for i := range p.Offsets.Count() {
			r := at[p.Offsets.At(i)]
			if r != nil && !b.add(p.Target, r, placed) {
				return errors.New("a batch no longer fits because max.message.bytes of the target was lowered: " +
					"raise it and repeat --run")
			}
		}
	}
	if len(placed) > 0 {
		b.round.Slices = append(b.round.Slices,
			Slice{Partition: s.Partition, From: s.From, To: s.To, Records: inOrder(placed)})
	}
	return nil
}

// readRange reads the records that remain in a partition's offsets [from, to).
func readRange(
	ctx context.Context, c *migrate.Cluster, t *topic, partition int32, from, to int64,
) ([]*kgo.Record, error) {
	const wait = 100 * time.Millisecond
	var records []*kgo.Record
	for empty := 0; from < to && empty < maxEmptyFetches; {
		f, err := fetchOne(ctx, c, t, partition, from, wait)
		if err != nil {
			return nil, err
		}
		for _, r := range f.records {
			if r.Offset < to {
				records = append(records, r)
			}
		}
		if f.next > from {
			empty = 0
		} else {
			empty++
		}
		from = f.next
	}
	return records, nil
}

// Progress returns this run's progress.
func (m *Migration) Progress() migrate.Progress {
	m.done.Behind = 0
	for _, q := range m.queues {
		m.done.Behind += max(0, q.end-q.from)
	}
	return m.done
}
