package partition_test

import (
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// firstOffset returns the offset at which the response to a request begins.
func (f *fixture) firstOffset(t *testing.T, ref partition.Ref, req partition.ReadRequest) int64 {
	t.Helper()
	req.MaxBytes = 1 << 20
	res, err := f.Read(t.Context(), ref, req, nil)
	h, ok := batch.Peek(res.Batches)
	if err != nil || !ok {
		t.Fatalf("read from %d: %d bytes, %v", req.Offset, len(res.Batches), err)
	}
	return h.BaseOffset
}

func TestResponseBeginsNoEarlierThanTheProducersBatch(t *testing.T) {
	const perBatch, end = 3, 30
	requests := map[string]partition.ReadRequest{
		"plain": {}, "committed": {Committed: true}, "append times": {AppendTimeHeader: true},
		"gzip": {Codec: batch.Gzip, Level: batch.DefaultLevel},
	}
	for _, layout := range []record.Layout{record.RecordLayout, record.BatchLayout} {
		s, ref, o := redistest.Start(t), newRef("t"), &countingObserver{}
		f := newFixture(t, s, "1/a", nil)
		for i := 0; i < end; i += perBatch {
			b := makeBatch(t, -1, -1, -1, 1000, numbers(i, i+perBatch)...)
			f.expectErr(f.produce(ref, b, partition.AppendOptions{Layout: layout}).err, nil)
		}
		f.close()
		f = newBroker(t, s, "2/b", nil, partition.Dependencies{Observer: o})
		f.mustAppend(ref, "30")
		f.bounds(ref)
		for name, req := range requests {
			for req.Offset = 0; req.Offset < end; req.Offset++ {
				want := req.Offset
				if layout == record.BatchLayout && !req.AppendTimeHeader {
					want -= want % perBatch
				}
				if got := f.firstOffset(t, ref, req); got != want {
					t.Errorf("%v layout, %s: a read from %d begins at %d, want %d", layout, name, req.Offset, got, want)
				}
			}
		}
		for from := range end {
			if got := f.readAll(ref, int64(from), 1<<20); !same(got, dense(from, numbers(from, end+1)...)) {
				t.Errorf("%v layout: read %v from %d", layout, got, from)
			}
		}
		if hits, misses := o.readsOf("cache"), o.readsOf("local"); hits < 4*misses {
			t.Errorf("%v layout: %d reads from the cache and %d from Redis", layout, hits, misses)
		}
	}
}

func TestResponseFromTheRemoteTierBeginsAtItsOffset(t *testing.T) {
	f, ref, _ := cachedTiers(t, &fakeRemote{}, &countingObserver{}, 1<<20)
	f.bounds(ref)
	for offset := range int64(40) {
		if got := f.firstOffset(t, ref, partition.ReadRequest{Offset: offset}); got != offset {
			t.Errorf("a read from %d begins at %d", offset, got)
		}
	}
}
