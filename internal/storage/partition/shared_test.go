package partition_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

var asShared = partition.AppendOptions{Layout: record.SharedLayout}

const farEpoch = l0ref.UploadEpoch(math.MaxUint32)

// fakeL0 keeps one batch per object. The test finishes each upload.
type fakeL0 struct {
	uploads chan l0.Upload

	mu      sync.Mutex
	objects [][]byte
	read    int // batches
	fail    func(context.Context) error
}

func (s *fakeL0) Upload(u l0.Upload) { s.uploads <- u }

func (s *fakeL0) Read(ctx context.Context, refs []l0ref.Ref) (batches [][]byte, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fail != nil {
		return nil, s.fail(ctx)
	}
	for _, ref := range refs[:min(len(refs), 3)] {
		batches = append(batches, bytes.Clone(s.objects[ref.Object.ID]))
		s.read++
	}
	return batches, nil
}

func (s *fakeL0) finish(u l0.Upload, epoch l0ref.UploadEpoch) {
	s.mu.Lock()
	object := l0ref.Object{UploadEpoch: epoch, ID: uint64(len(s.objects)), Size: int64(len(u.Raw))}
	s.objects = append(s.objects, bytes.Clone(u.Raw))
	s.mu.Unlock()
	header, _ := batch.Peek(u.Raw)
	u.Done(l0ref.Ref{Object: object, Length: object.Size, Count: header.Count}, nil)
}

type sharedFixture struct {
	*fixture
	store *fakeL0
	table *fakeRemote
	ref   partition.Ref
}

func newShared(t *testing.T, tailCache int64) *sharedFixture {
	f := &sharedFixture{store: &fakeL0{uploads: make(chan l0.Upload, 10)}, table: &fakeRemote{}, ref: newRef("t")}
	f.fixture = newBroker(t, redistest.Start(t), "1/a", func(s *partition.Settings) {
		s.TailCacheBytes, s.ReadAhead, s.RemoteMaxWait = tailCache, 0, 20*time.Millisecond
	}, partition.Dependencies{L0: f.store, Remote: f.table})
	return f
}

// send queues ten records of an idempotent producer. Record n is "n" at time 1000 + n.
func (f *sharedFixture) send(first int, opt partition.AppendOptions) <-chan outcome {
	return f.appendAsync(f.ref, makeBatch(f.t, 7, 0, int32(first), int64(1000+first), numbers(first, first+10)...), opt)
}

func (f *sharedFixture) expectAt(offset int, result <-chan outcome) partition.Appended {
	f.t.Helper()
	o := <-result
	if o.err != nil || o.got.BaseOffset != int64(offset) {
		f.t.Fatalf("got %+v, want offset %d", o, offset)
	}
	return o.got
}

func (f *sharedFixture) write(first int, opt partition.AppendOptions) partition.Appended {
	f.t.Helper()
	result := f.send(first, opt)
	if opt.Layout == record.SharedLayout {
		f.store.finish(<-f.store.uploads, farEpoch)
	}
	return f.expectAt(first, result)
}

func (f *sharedFixture) fetch(offset int64) ([]byte, error) {
	res, err := f.Read(f.t.Context(), f.ref, partition.ReadRequest{Offset: offset, MaxBytes: 1 << 20, AtLeastOne: true},
		nil)
	return res.Batches, err
}

func TestReferencesKeepTheOrderOfArrival(t *testing.T) {
	f := newShared(t, 1<<20)
	results := []<-chan outcome{f.send(0, asShared), f.send(10, asShared), f.send(20, partition.AppendOptions{})}
	first := <-f.store.uploads
	f.store.finish(<-f.store.uploads, farEpoch)
	if end := f.bounds(f.ref).LogEnd; end != 0 {
		t.Errorf("the log ends at %d before the first PUT has finished", end)
	}
	f.store.finish(first, farEpoch)
	for i, result := range results {
		f.expectAt(10*i, result)
	}
	if !f.write(10, asShared).Duplicate {
		t.Error("a retry is not a duplicate")
	}
	if got := f.readAll(f.ref, 0, 1<<20); !same(got, dense(0, numbers(0, 30)...)) || f.store.read != 0 {
		t.Errorf("the tail is %v, with %d batches read from L0", got, f.store.read)
	}
}

func TestFailedUploadIsRetriableAndIsNotOvertaken(t *testing.T) {
	f := newShared(t, 1<<20)
	f.write(0, asShared)
	results := []<-chan outcome{f.send(10, asShared), f.send(20, asShared)}
	first := <-f.store.uploads
	f.store.finish(<-f.store.uploads, farEpoch)
	first.Done(l0ref.Ref{}, errors.New("503"))
	for _, result := range results {
		if o := <-result; !errors.Is(o.err, partition.ErrRemoteUnavailable) {
			t.Errorf("got %+v", o)
		}
	}
	f.write(10, asShared)
	f.write(20, asShared)
}

func TestBatchPastItsEpochIsUploadedAgain(t *testing.T) {
	f := newShared(t, 1)
	result := f.send(0, asShared)
	f.store.finish(<-f.store.uploads, l0ref.UploadEpoch(time.Now().Unix()-1))
	f.store.finish(<-f.store.uploads, farEpoch)
	f.expectAt(0, result)
	f.store.objects[0] = nil // collected
	if got := f.readAll(f.ref, 0, 1<<20); !same(got, dense(0, numbers(0, 10)...)) {
		t.Errorf("read %v", got)
	}
}

func TestReferencesAreReadAndSearchedAmongOtherEntries(t *testing.T) {
	f := newShared(t, 1)
	const layouts = "record shared shared batch shared record shared shared shared shared shared"
	for i, layout := range strings.Fields(layouts) {
		f.write(10*i, partition.AppendOptions{Layout: record.LayoutNamed(layout)})
	}
	for from := 0; from < 110; from += 7 {
		for _, limit := range []int{1, 400, 1 << 20} {
			if got := f.readAll(f.ref, int64(from), limit); !same(got, dense(from, numbers(from, 110)...)) {
				t.Fatalf("from %d, %d bytes: %v", from, limit, got)
			}
		}
		f.store.read = 0
		if got, err := f.OffsetForTime(t.Context(), f.ref, int64(1000+from)); err != nil || got.Offset != int64(from) ||
			f.store.read > 1 {
			t.Fatalf("time of %d: %+v, %v, after %d downloads", from, got, err, f.store.read)
		}
	}
	if got, err := f.MaxTimestamp(t.Context(), f.ref); err != nil || got.Offset != 109 {
		t.Errorf("largest timestamp: %+v, %v", got, err)
	}
	if _, err := f.DeleteBefore(t.Context(), f.ref, 65); err != nil {
		t.Fatal(err)
	}
	if got, err := f.OffsetForTime(t.Context(), f.ref, 0); err != nil || got.Offset != 65 {
		t.Errorf("first record after a deletion inside a batch: %+v, %v", got, err)
	}
}

func TestAppendTimeIsStampedOnReferencedBatches(t *testing.T) {
	f := newShared(t, 1)
	appended := f.write(0, partition.AppendOptions{Layout: record.SharedLayout, LogAppendTime: true})
	raw, _ := f.fetch(0)
	if h, err := batch.Verify(raw); err != nil || !h.LogAppendTime || h.MaxTimestamp != appended.AppendTime {
		t.Errorf("header %+v, %v; appended %+v", h, err, appended)
	}
}

func TestMissingObjectFallsBackToTheTableOfTheSameLog(t *testing.T) {
	f := newShared(t, 1)
	f.write(0, asShared)
	f.write(10, asShared)
	f.store.fail = func(context.Context) error { return fmt.Errorf("object 42 is %w", l0.ErrMissing) }
	registry, _ := f.readStatus(f.ref)
	f.table.held = &redisstream.RemoteLog{End: 10, Epochs: registry.Epochs}
	if raw, err := f.fetch(3); err != nil || len(records(t, raw)) != 7 {
		t.Errorf("reconciled offsets: %d bytes, %v", len(raw), err)
	}
	if got, err := f.OffsetForTime(t.Context(), f.ref, 1005); err != nil || got.Offset != 5 {
		t.Errorf("search: %+v, %v", got, err)
	}
	if _, err := f.fetch(10); !errors.Is(err, partition.ErrRemote) || !strings.Contains(err.Error(), "object 42") {
		t.Errorf("offsets that the table lacks: %v", err)
	}
	f.table.held = &redisstream.RemoteLog{End: 10, Epochs: []redisstream.Epoch{{Epoch: registry.Epoch + 1}}}
	if _, err := f.fetch(3); !errors.Is(err, partition.ErrRemote) {
		t.Errorf("a table of another history: %v", err)
	}
}

func TestSlowDownloadGivesAnEmptyRead(t *testing.T) {
	f := newShared(t, 1)
	f.write(0, asShared)
	f.store.fail = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	if raw, err := f.fetch(0); err != nil || len(raw) != 0 {
		t.Errorf("%d bytes, %v", len(raw), err)
	}
}

func TestTailOfASharedTopicStaysInMemoryAfterARoll(t *testing.T) {
	f := newShared(t, 1<<20)
	f.write(0, asShared)
	f.roll(f.ref, 0)
	f.write(10, asShared)
	f.bounds(f.ref) // refreshes the log start
	if got := f.readAll(f.ref, 0, 1<<20); !same(got, dense(0, numbers(0, 20)...)) || f.store.read != 0 {
		t.Errorf("the tail is %v, with %d batches read from L0", got, f.store.read)
	}
}

var asInline = partition.AppendOptions{Layout: record.SharedLayout, Route: partition.Inline}

func TestInlineBatchWaitsForEarlierUploadsAndFailsWithThem(t *testing.T) {
	f := newShared(t, 1)
	f.expectAt(0, f.send(0, asInline))
	if v, _ := f.readStatus(f.ref); v.Layout != record.SharedLayout || v.Referenced != 1 || len(f.store.uploads) > 0 {
		t.Errorf("after an inline batch: %+v, and %d uploads", v, len(f.store.uploads))
	}
	results := []<-chan outcome{f.send(10, asShared), f.send(20, asInline)}
	(<-f.store.uploads).Done(l0ref.Ref{}, errors.New("503"))
	for _, result := range results {
		if o := <-result; !errors.Is(o.err, partition.ErrRemoteUnavailable) {
			t.Errorf("behind a failed upload: %+v", o)
		}
	}
	early := partition.AppendOptions{Layout: record.SharedLayout, Route: partition.UploadedEarly}
	results = []<-chan outcome{f.send(10, early), f.send(20, asInline), f.send(10, asInline)}
	upload := <-f.store.uploads
	if end := f.bounds(f.ref).LogEnd; end != 10 || !upload.Early {
		t.Errorf("the log ends at %d before the PUT has finished; early flush %t", end, upload.Early)
	}
	f.store.finish(upload, farEpoch)
	for i, offset := range []int{10, 20, 10} { // the last is a retry on the other route
		f.expectAt(offset, results[i])
	}
	if got := f.readAll(f.ref, 0, 1<<20); !same(got, dense(0, numbers(0, 30)...)) {
		t.Errorf("read %v", got)
	}
}
