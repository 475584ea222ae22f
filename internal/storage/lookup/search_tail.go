package lookup

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// tailSearch is the part of a partitionSearch that reads Redis.
type tailSearch struct {
	*partitionSearch
	outdated bool             // a chunk has lost records since it was read
	encoded  map[*Record]bool // those whose values are still compressed
	unmarked bool             // a key has a record in a transaction whose commit awaits its marker
}

// searchTail goes through the chunks from the newest, until it has found every key.
func (s *partitionSearch) searchTail(ctx context.Context) error {
	t := &tailSearch{partitionSearch: s, encoded: map[*Record]bool{}}
	for _, c := range slices.Backward(s.tail.chunks) {
		if len(s.found) == len(s.keys) {
			break
		}
		search := t.searchChunk
		if c.unindexed {
			search = t.scanChunk
		}
		if err := search(ctx, c); err != nil {
			return err
		}
	}

	switch {
	case t.outdated:
		return fmt.Errorf("%w: compaction is removing records", errUnsettled)
	case t.unmarked:
		return fmt.Errorf("%w: a committed transaction has yet to reach the partition", errUnsettled)
	}
	return t.decodeValues(ctx)
}

// searchChunk reads the candidates of each key that has not been found yet.
func (t *tailSearch) searchChunk(ctx context.Context, c *chunk) error {
	for _, w := range t.keys {
		for offset := range c.candidates(w.fingerprint) {
			if offset < t.log.from || t.foundOffset(w.key) > offset {
				break
			}
			if !t.isCommitted(offset) {
				continue
			}

			present, err := t.readRecord(ctx, c, offset)
			if err != nil || !present {
				return err
			}
		}
	}
	return nil
}

// readRecord reports whether the offset still has the record that the chunk was built from. A later append time shows that
// the log has been replaced.
func (t *tailSearch) readRecord(ctx context.Context, c *chunk, offset int64) (present bool, err error) {
	_, err = t.log.read(ctx, span{from: offset, to: offset + 1}, func(r *stored.Record) {
		present = r.AppendMs <= c.lastMs
		if present && t.wants(&r.Record) {
			t.keepStored(r)
		}
	})
	if err == nil && !present {
		t.markOutdated(c)
	}
	return present, err
}

// scanChunk reads all records of a chunk that has no index. It notes only offsets, since a later record may supersede each.
func (t *tailSearch) scanChunk(ctx context.Context, c *chunk) error {
	t.finder.Observer.KeysScanned()
	from := max(c.from, t.log.from)
	stable := min(max(from, t.log.stable), c.to)

	var seen int64
	replaced := false
	latest := map[string]int64{}
	for _, part := range []span{{from: from, to: stable, findAborts: true}, {from: stable, to: c.to}} {
		read, err := t.log.read(ctx, part, func(r *stored.Record) {
			replaced = replaced || r.AppendMs > c.lastMs
			if !r.Aborted && t.wants(&r.Record) && t.isCommitted(r.Offset) {
				latest[string(r.Key)] = r.Offset
			}
		})
		if err != nil {
			return err
		}
		seen += read.seen
	}

	if replaced || seen < min(c.seen, c.to-from) {
		t.markOutdated(c)
		return nil
	}

	for _, offset := range latest {
		if _, err := t.readRecord(ctx, c, offset); err != nil {
			return err
		}
	}
	return nil
}

// markOutdated lets the search go on, so that one refresh can replace all the chunks that it needs.
func (t *tailSearch) markOutdated(c *chunk) {
	c.outdated.Store(true)
	t.outdated = true
}

// isCommitted notes if the search must wait for a marker. A record that was written after the look-up began needs no wait,
// or a producer that commits all the time could hold the look-up off forever.
func (t *tailSearch) isCommitted(offset int64) bool {
	r := t.tail.uncommitted.at(offset)
	if r != nil && !r.aborted && t.view.committing[r.producer] && offset < t.firstEnd {
		t.unmarked = true
	}
	return r == nil
}

func (t *tailSearch) keepStored(r *stored.Record) {
	delete(t.encoded, t.found[string(r.Key)])
	kept := t.keep(&r.Record, r.AppendMs)
	if r.Encoded {
		t.encoded[kept] = true
	}
}

// decodeValues undoes the compression at rest. That may need a request to Redis, which cannot be made during a read.
func (t *tailSearch) decodeValues(ctx context.Context) error {
	if len(t.encoded) == 0 {
		return nil
	}
	f, topic := t.finder, t.view.topic
	values, err := stored.NewValueDecoder(topic.Config.StorageCompression, f.settings.MaxValueBytes, f.Dictionaries,
		topic.Name, partition.Ref{ID: topic.ID}.TopicID())
	if err != nil {
		return err
	}

	for r := range t.encoded {
		value, err := values.Decode(ctx, f.Redis, t.log.keys, r.Value)
		if err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
		t.bytes += len(value) - len(r.Value)
		if len(t.found) > 1 && t.bytes > f.settings.MaxResultBytes {
			return ErrTooLarge
		}
		r.Value = bytes.Clone(value)
	}
	return nil
}
