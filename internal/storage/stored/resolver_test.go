package stored_test

import (
	"context"
	"testing"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// shortSource returns at most that many batches at a time.
type shortSource int

func (s shortSource) Read(_ context.Context, refs []l0ref.Ref) (batches [][]byte, _ error) {
	for range min(int(s), len(refs)) {
		batches = append(batches, batch.AppendSkipMarker(nil, 0, 0))
	}
	return batches, nil
}

func TestResolverStopsAtTheFirstReferenceWithoutABatch(t *testing.T) {
	for name, c := range map[string]struct {
		resolver stored.Resolver
		ready    int
	}{
		"one at a time":   {stored.Resolver{Source: shortSource(9)}, 2},
		"up to the bound": {stored.Resolver{Source: shortSource(9), MaxBytes: 200}, 3},
		"a short answer":  {stored.Resolver{Source: shortSource(1), MaxBytes: 900}, 2},
		"all":             {stored.Resolver{Source: shortSource(9), MaxBytes: 900}, 4},
	} {
		entries := make([]redisstream.Entry, 4)
		for i := range entries {
			entries[i] = redisstream.Entry{Kind: redisstream.RefEntry, FirstOffset: int64(10 + i), Ref: l0ref.Ref{Length: 100}}
		}
		entries[1].Kind = redisstream.ControlEntry

		ready, err := c.resolver.Resolve(t.Context(), entries)
		if ready != c.ready || err != nil {
			t.Errorf("%s: %d entries are ready, want %d: %v", name, ready, c.ready, err)
		}
		for _, i := range []int{0, 2, 3} {
			header, _ := batch.Peek(entries[i].Batch)
			resolved := entries[i].Kind == redisstream.BatchEntry && header.BaseOffset == int64(10+i)
			if resolved != (i < c.ready) {
				t.Errorf("%s: entry %d has kind %v and base offset %d", name, i, entries[i].Kind, header.BaseOffset)
			}
		}
	}
}
