package stored_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// stableRange returns a partition's offsets from one up to the last stable offset.
func stableRange(p *workertest.Part, from int64) stored.Range {
	status := p.Status()
	end, _ := status.LastStable()
	return stored.Range{Keys: p.Keys, Status: &status, From: from, End: end}
}

// readAll reads until the end or an error, and returns the records as "offset:key", with a "!" if aborted.
func readAll(ctx context.Context, r *stored.Reader) (list []string, err error) {
	for more := true; more && err == nil; {
		more, err = r.Read(ctx, func(rec *stored.Record) {
			text := fmt.Sprintf("%d:%s", rec.Offset, rec.Key)
			if rec.Aborted {
				text += "!"
			}
			list = append(list, text)
		})
	}
	return list, err
}

func TestCommittedRecordsAreReadUpToTheLastStableOffset(t *testing.T) {
	for _, layout := range []record.Layout{record.RecordLayout, record.BatchLayout} {
		t.Run(layout.String(), func(t *testing.T) {
			t.Parallel()
			rig := workertest.New(t)
			l := rig.Create("t", nil).Lead(layout)
			l.Send(1, "a", "b")
			l.Send(2, "x")
			l.Commit(1)
			l.Seal()
			l.Abort(2)
			l.Send(1, "c")
			l.Commit(1)
			l.Send(3, "undecided")

			r := stored.NewReader(rig.LocalStore, stored.Resolver{}, stableRange(l.Part, 1))
			got, err := readAll(t.Context(), r)
			if strings.Join(got, " ") != "1:b 5:c" || err != nil || !r.Omitted() {
				t.Errorf("read %v, omitted %v, %v", got, r.Omitted(), err)
			}
			r = stored.NewReader(rig.LocalStore, stored.Resolver{}, stableRange(l.Part, 0))
			r.KeepAborted = true
			got, err = readAll(t.Context(), r)
			if strings.Join(got, " ") != "0:a 1:b 2:x! 5:c" || err != nil {
				t.Errorf("with aborted records, read %v, %v", got, err)
			}
		})
	}
}

// sealingLog calls seal before a chosen page is read.
type sealingLog struct {
	stored.Log
	pagesLeft int
	seal      func()
}

func (l *sealingLog) ReadPage(
	ctx context.Context, keys redisstream.Keys, sizes *redisstream.SizeCache, q redisstream.PageRequest,
	sink redisstream.EntrySink,
) (redisstream.Page, error) {
	if l.pagesLeft == 0 {
		l.seal()
	}
	l.pagesLeft--
	return l.Log.ReadPage(ctx, keys, sizes, q, sink)
}

func TestNoRecordIsLostWhenTheOpenSegmentIsSealedDuringTheRead(t *testing.T) {
	t.Parallel()
	const records = 300
	rig := workertest.New(t)
	for pages := range 3 {
		p := rig.Create(fmt.Sprint("t", pages), nil)
		p.Add(records, 0, 10<<10)
		log := &sealingLog{Log: rig.LocalStore, pagesLeft: pages, seal: func() { p.Seal() }}
		got, err := readAll(t.Context(), stored.NewReader(log, stored.Resolver{}, stableRange(p, 7)))
		var want []string
		for offset := 7; offset < records; offset++ {
			want = append(want, fmt.Sprintf("%d:", offset))
		}
		if !slices.Equal(got, want) || err != nil || log.pagesLeft >= 0 {
			t.Errorf("sealed after %d pages: read %d records of %d, %v", pages, len(got), len(want), err)
		}
	}
}

func TestAMissingSegmentIsAnErrorAfterWhichReadingCanGoOn(t *testing.T) {
	t.Parallel()
	rig := workertest.New(t)
	p := rig.Create("t", nil)
	for range 3 {
		p.AddSealed(1, 0, 1)
	}
	r := stored.NewReader(rig.LocalStore, stored.Resolver{}, stableRange(p, 0))
	rig.Do("DEL", p.Keys.Segment(1))
	got, err := readAll(t.Context(), r)
	if fmt.Sprint(got) != "[0:]" || !errors.Is(err, stored.ErrSegmentMissing) || r.Segment() != 1 {
		t.Fatalf("read %v, then %v in segment %d", got, err, r.Segment())
	}
	got, err = readAll(t.Context(), r)
	if fmt.Sprint(got) != "[2:]" || err != nil {
		t.Errorf("read on: %v, %v", got, err)
	}
}

func TestALargeBatchIsSplitIntoPages(t *testing.T) {
	t.Parallel()
	const records = 10_000
	rig := workertest.New(t)
	l := rig.Create("t", nil).Lead(record.BatchLayout)
	l.Send(1, slices.Repeat([]string{"k=v"}, records)...)
	l.Commit(1)
	l.Seal()
	r := stored.NewReader(rig.LocalStore, stored.Resolver{}, stableRange(l.Part, 0))
	var next int64
	for more := true; more; {
		first := next
		var err error
		more, err = r.Read(t.Context(), func(rec *stored.Record) {
			if rec.Offset != next || string(rec.Value) != "v" || rec.Encoded {
				t.Errorf("got %+v at offset %d", rec, next)
			}
			next++
		})
		if err != nil || next-first > records/2 {
			t.Fatalf("a page of %d records, %v", next-first, err)
		}
	}
	if next != records {
		t.Errorf("read %d records", next)
	}
}
