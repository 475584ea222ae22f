package lookup

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

// searchThreads is how many searches of one look-up run at a time.
const searchThreads = 8

// wanted is a key of a look-up.
type wanted struct {
	key         []byte
	fingerprint keyindex.Fingerprint
}

// search finds the keys in every partition of a view. first is the look-up's first view.
func (f *Finder) search(ctx context.Context, v, first *view, keys [][]byte) ([]*Record, error) {
	all := distinct(keys)
	latest := &results{limit: f.settings.MaxResultBytes, byKey: map[string]*Record{}}

	searches, ctx := errgroup.WithContext(ctx)
	searches.SetLimit(searchThreads)
	for i := range v.partitions {
		p := &v.partitions[i]
		for _, some := range p.divide(all) {
			s := &partitionSearch{finder: f, view: v, partitionView: p, keys: some, found: map[string]*Record{}}
			if first.topic.ID == v.topic.ID && i < len(first.partitions) {
				s.firstEnd = first.partitions[i].log.end
			}
			searches.Go(func() error { return p.log.wrap(s.run(ctx, latest)) })
		}
	}
	if err := searches.Wait(); err != nil {
		return nil, err
	}
	return latest.inOrder(keys)
}

func distinct(keys [][]byte) (all []wanted) {
	seen := map[string]bool{}
	for _, key := range keys {
		if !seen[string(key)] {
			seen[string(key)] = true
			all = append(all, wanted{key, keyindex.FingerprintOf(key)})
		}
	}
	return all
}

// divide returns the keys of each search that a partition needs. Keys that the index rules out need none. If a part of
// the partition must be scanned, one search has all keys.
func (p *partitionView) divide(all []wanted) (searches [][]wanted) {
	needsScan := !p.tail.indexed() || slices.ContainsFunc(p.files, func(f *tableFile) bool { return f.directory == nil })
	if needsScan {
		return [][]wanted{all}
	}
	for i, w := range all {
		if p.mayHave(w.fingerprint) {
			searches = append(searches, all[i:i+1])
		}
	}
	return searches
}

func (p *partitionView) mayHave(f keyindex.Fingerprint) bool {
	for _, file := range p.files {
		for range file.directory.Candidates(f) {
			return true
		}
	}
	for _, c := range p.tail.chunks {
		for range c.candidates(f) {
			return true
		}
	}
	return false
}

// partitionSearch finds the latest records of some keys in one partition.
type partitionSearch struct {
	*partitionView
	finder   *Finder
	view     *view
	firstEnd int64 // of the log in the look-up's first view
	keys     []wanted

	found map[string]*Record
	bytes int // of those
	full  bool
}

func (s *partitionSearch) run(ctx context.Context, latest *results) error {
	if err := s.finder.searches.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.finder.searches.Release(1)

	if err := s.searchTail(ctx); err != nil {
		return err
	}
	if err := s.searchTable(ctx); err != nil {
		return err
	}
	if s.full {
		return ErrTooLarge
	}

	deletesKey := s.deletesKey()
	for _, r := range s.found {
		deletes, err := deletesKey(ctx, &r.Record)
		if err != nil {
			return err
		}
		r.Deletes = r.Deletes || deletes
		if err := latest.add(r); err != nil {
			return err
		}
	}
	return nil
}

// wants reports whether a record has one of the keys, and is later than what has been found for it.
func (s *partitionSearch) wants(r *record.Record) bool {
	isKey := func(w wanted) bool { return bytes.Equal(w.key, r.Key) }
	if r.Key == nil || !slices.ContainsFunc(s.keys, isKey) {
		return false
	}
	return s.foundOffset(r.Key) < r.Offset
}

// foundOffset returns -1 if nothing has been found for a key.
func (s *partitionSearch) foundOffset(key []byte) int64 {
	if r := s.found[string(key)]; r != nil {
		return r.Offset
	}
	return -1
}

// keep makes a copy of a record the latest of its key. Once the records are too large, it keeps only their offsets.
func (s *partitionSearch) keep(in *record.Record, appendMs int64) *Record {
	r := &Record{Record: *in, Partition: s.log.number, AppendMs: appendMs}
	s.bytes += r.size() - s.found[string(in.Key)].size()
	s.found[string(in.Key)] = r

	s.full = s.full || (len(s.found) > 1 && s.bytes > s.finder.settings.MaxResultBytes)
	if s.full {
		r.Value, r.Headers = nil, nil
	}
	r.Key = bytes.Clone(r.Key)
	r.Value = bytes.Clone(r.Value)
	r.Headers = bytes.Clone(r.Headers)
	return r
}

// deletesKey returns the table's test for a tombstone, so that a key does not vanish only when its record is copied.
func (s *partitionSearch) deletesKey() func(context.Context, *record.Record) (bool, error) {
	v := s.view
	config := &v.topic.Config
	if !config.RemoteStorage || s.finder.Tier == nil {
		return typedcolumns.DeletesKey(false, typedcolumns.Decoding{}, nil)
	}

	var decoding typedcolumns.Decoding
	hasEventColumns := false
	if v.table != nil {
		decoding = v.table.state.Decoding
		hasEventColumns = v.table.state.HasEventColumns()
	}
	decoding.Flattening = config.Flattening(decoding.Flattening)
	return typedcolumns.DeletesKey(config.AppliesDeleteEvents(hasEventColumns), decoding, s.finder.Tier.Schemas)
}

// size returns 0 for nil.
func (r *Record) size() int {
	if r == nil {
		return 0
	}
	return len(r.Key) + len(r.Value) + len(r.Headers)
}

// results holds the latest record of each key among all partitions. It is safe for concurrent use.
type results struct {
	limit int

	mu    sync.Mutex
	byKey map[string]*Record
	bytes int
}

// add takes the latest record of a key in one partition.
func (all *results) add(r *Record) error {
	all.mu.Lock()
	defer all.mu.Unlock()

	before := all.byKey[string(r.Key)]
	later, earlier := r, before
	if !r.After(before) {
		later, earlier = before, r
	}
	if earlier != nil {
		later.OtherPartitions = before.OtherPartitions
	}
	if earlier != nil && !earlier.Deletes {
		later.OtherPartitions = append(later.OtherPartitions, earlier.Partition)
		slices.Sort(later.OtherPartitions)
	}

	all.byKey[string(r.Key)] = later
	all.bytes += later.size() - before.size()
	if len(all.byKey) > 1 && all.bytes > all.limit {
		return ErrTooLarge
	}
	return nil
}

// inOrder returns the record of each key. That of a repeated key counts toward the limit each time.
func (all *results) inOrder(keys [][]byte) ([]*Record, error) {
	records := make([]*Record, len(keys))
	count, bytes := 0, 0
	for i, key := range keys {
		records[i] = all.byKey[string(key)]
		if records[i] != nil {
			count++
			bytes += records[i].size()
		}
	}
	if count > 1 && bytes > all.limit {
		return nil, ErrTooLarge
	}
	return records, nil
}
