package partition

import (
	"errors"
	"math"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// entryOfKind returns an entry at offset 0 with a valid batch, so that taking it for a batch would succeed.
func entryOfKind(kind redisstream.EntryKind) *redisstream.Entry {
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{MaxBytes: maxBatchBytes})
	b.Put(&record.Record{Value: []byte("v")})
	return &redisstream.Entry{Kind: kind, Batch: b.Finish()}
}

func TestAssemblerServesOrRejectsEveryEntryKind(t *testing.T) {
	served := map[redisstream.EntryKind]bool{
		redisstream.RecordEntry: true, redisstream.BatchEntry: true, redisstream.ControlEntry: true,
		redisstream.RefEntry: false, redisstream.ForeignEntry: false, redisstream.UnsupportedEntry: false,
		redisstream.NumEntryKinds: false,
	}
	for kind := range redisstream.NumEntryKinds + 1 {
		want, ok := served[kind]
		if !ok {
			t.Fatalf("kind %d has no test case", kind)
		}
		var a assembler
		a.begin(nil, ReadRequest{MaxBytes: 1 << 20}, nil, 1<<20)
		took := a.take(entryOfKind(kind))
		if out := a.finish(); took != want || (len(out) > 0) != want ||
			errors.Is(a.values.err, ErrCorruptValue) == want {
			t.Errorf("kind %d: took %v, %d bytes, error %v; want served: %v", kind, took, len(out), a.values.err, want)
		}
	}
}

func TestUnknownEntryKindFailsScansAndSearches(t *testing.T) {
	var probe entryProbe
	filter := scanFilter{end: 1, sink: &probe}
	byTime := timeSearch{ms: 1, end: 1}
	largest := maxSearch{upperBound: math.MaxInt64, ok: true, found: TimeOffset{Timestamp: 1}}
	for name, reader := range map[string]struct {
		take func(*redisstream.Entry) bool
		err  *error
	}{
		"scan":              {filter.PutEntry, &filter.err},
		"timestamp search":  {(&refQueue{sink: &byTime, skip: byTime.skips}).take, &byTime.err},
		"largest timestamp": {(&refQueue{sink: &largest, skip: largest.skips}).take, &largest.err},
	} {
		more := reader.take(entryOfKind(redisstream.NumEntryKinds))
		if more || !errors.Is(*reader.err, redisstream.ErrUnsupportedEntry) {
			t.Errorf("%s: more %v, error %v; want ErrUnsupportedEntry", name, more, *reader.err)
		}
	}
	if probe.found {
		t.Error("the scan passed the entry on")
	}
}
