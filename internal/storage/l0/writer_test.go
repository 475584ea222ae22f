package l0

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
)

type noObserver struct{}

func (noObserver) L0Uploaded(int, int64, time.Duration, error) {}
func (noObserver) L0BlockRead(string)                          {}
func (noObserver) L0Usage(int64, int64)                        {}
func (noObserver) L0Throttled(time.Duration, bool)             {}

// slowStore delays PUTs and GETs.
type slowStore struct {
	*storetest.Counting
	delay time.Duration
}

func (s *slowStore) Put(ctx context.Context, location string, body io.Reader) error {
	select {
	case <-time.After(s.delay):
	case <-ctx.Done():
	}
	return s.Counting.Put(ctx, location, body)
}

func (s *slowStore) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	time.Sleep(s.delay)
	return s.Counting.ReadRange(ctx, location, p, off)
}

type rig struct {
	*testing.T
	*Writer
	store *slowStore
}

// simulate runs a test on a virtual clock, with a store that has 30 ms of latency.
func simulate(t *testing.T, test func(r *rig)) {
	dir := "file://" + t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		files, err := objstore.Open(t.Context(), dir, objstore.S3{})
		if err != nil {
			t.Fatal(err)
		}
		store := &slowStore{storetest.NewCounting(files), 30 * time.Millisecond}
		objects := NewObjects(store, dir+"/")
		settings := WriterSettings{
			FlushInterval: 250 * time.Millisecond, ObjectBytes: 8 << 20, UploadEpoch: 10 * time.Minute, Uploads: 2,
			UploadTimeout: 10 * time.Second, QueuedBytes: 1 << 30,
		}
		test(&rig{t, NewWriter(settings, objects,
			NewBacklog(objects, 1<<40, noObserver{}, slog.New(slog.DiscardHandler)), noObserver{}), store})
	})
}

// batches returns n different batches, each with a value of the given size.
func batches(n, size int) (uploads []Upload) {
	for i := range n {
		var b batch.Builder
		b.Reset(nil, batch.BuildOptions{})
		b.Put(&record.Record{Value: bytes.Repeat([]byte{byte(i)}, size)})
		uploads = append(uploads, Upload{Topic: fmt.Sprint("topic-", i%5), Partition: int32(i % 2), Raw: b.Finish()})
	}
	return uploads
}

func (r *rig) tryUpload(uploads []Upload) (refs []l0ref.Ref, err error) {
	refs, done := make([]l0ref.Ref, len(uploads)), make(chan error, len(uploads))
	for i, u := range uploads {
		u.Done = func(ref l0ref.Ref, err error) { refs[i] = ref; done <- err }
		r.Upload(u)
	}
	for range uploads {
		err = errors.Join(err, <-done)
	}
	return refs, err
}

func (r *rig) upload(uploads []Upload) []l0ref.Ref {
	r.Helper()
	refs, err := r.tryUpload(uploads)
	if err != nil {
		r.Fatal(err)
	}
	return refs
}

func TestOneObjectHoldsManyPartitionsSortedByBucket(t *testing.T) {
	simulate(t, func(r *rig) {
		uploads := batches(40, 100)
		refs := r.upload(uploads)
		object, err := r.store.Read(r.Context(), r.objects.Location(refs[0].Object))
		if puts := r.store.Count()["put"]; err != nil || puts != 1 || int64(len(object)) != refs[0].Object.Size {
			r.Fatalf("%d PUTs, %d bytes, %v", puts, len(object), err)
		}
		order := make([]string, len(uploads))
		for i, u := range uploads {
			if !bytes.Equal(object[refs[i].Position:refs[i].End()], u.Raw) {
				r.Errorf("batch %d is not at its reference", i)
			}
			order[refs[i].Position/refs[i].Length] = fmt.Sprintf("%02d %s %d %02d",
				topicbucket.Of(u.Topic), u.Topic, u.Partition, i)
		}
		if !slices.IsSorted(order) {
			r.Errorf("order %q", order)
		}
	})
}

func TestSteadyTrafficFlushesOncePerInterval(t *testing.T) {
	simulate(t, func(r *rig) {
		began := time.Now()
		for range 4 {
			r.upload(batches(1, 10))
		}
		if took := time.Since(began); took != time.Second+r.store.delay {
			r.Errorf("four objects took %v of virtual time", took)
		}
	})
}

func TestOnlyASingleBatchExceedsTheObjectSize(t *testing.T) {
	simulate(t, func(r *rig) {
		r.settings.ObjectBytes = 2500
		refs := r.upload(append(batches(5, 1000), batches(1, 9000)...))
		for _, ref := range refs {
			if ref.Object.Size >= 2500 && ref.Object.Size != ref.Length+int64(len(objectHeader)) {
				r.Errorf("reference %+v", ref)
			}
		}
		if puts := r.store.Count()["put"]; puts != 4 {
			r.Errorf("%d PUTs, want 4", puts)
		}
	})
}

func TestPartitionAheadOfTheClockGetsItsOwnEpoch(t *testing.T) {
	simulate(t, func(r *rig) {
		uploads := batches(2, 10)
		uploads[0].AppendMs = uint64(time.Now().Add(24 * time.Hour).UnixMilli())
		refs := r.upload(uploads)
		if refs[0].Object.UploadEpoch.Deadline() <= uploads[0].AppendMs ||
			refs[1].Object.UploadEpoch != l0ref.UploadEpochAt(uint64(time.Now().UnixMilli()), r.settings.UploadEpoch) {
			r.Errorf("references %+v", refs)
		}
	})
}

func TestFrozenStoreFailsUploadsAndFreesTheirMemory(t *testing.T) {
	simulate(t, func(r *rig) {
		r.settings.ObjectBytes, r.settings.QueuedBytes, r.store.delay = 1000, 8000, time.Hour
		if _, err := r.tryUpload(batches(10, 1000)); !errors.Is(err, context.DeadlineExceeded) ||
			!errors.Is(err, errBusy) || r.queued.Load() != 0 {
			r.Errorf("%d bytes queued, error %v", r.queued.Load(), err)
		}
		r.store.delay = 0
		r.upload(batches(5, 1000))
	})
}

func TestBacklogSlowsThenRefusesUploadsUntilItIsReconciled(t *testing.T) {
	simulate(t, func(r *rig) {
		ref := r.upload(batches(1, 9000))[0]
		r.backlog = NewBacklog(r.objects, 10_000, noObserver{}, r.backlog.log) // another broker's
		if err := r.backlog.Measure(r.Context()); err != nil {
			r.Fatal(err)
		}
		began := time.Now()
		r.upload(batches(1, 1000))
		if took := time.Since(began); took < maxDelay/2 {
			r.Errorf("an upload at 90 %% of the limit took %v of virtual time", took)
		}
		if _, err := r.tryUpload(batches(1, 10)); !errors.Is(err, errBacklog) {
			r.Errorf("at the limit: %v", err)
		}
		reconciled := Progress{Scans: []Scan{{Bound: ref.Object.UploadEpoch.Deadline() + 1}}}
		if err := errors.Join(r.objects.SaveProgress(r.Context(), reconciled),
			r.backlog.Measure(r.Context())); err != nil {
			r.Fatal(err)
		}
		r.upload(batches(1, 10))
	})
}

func TestEarlyBatchesAreFlushedFiveTimesPerInterval(t *testing.T) {
	simulate(t, func(r *rig) {
		window := batches(5, 100)
		window[0].Early = true
		r.upload(window)
		began := time.Now()
		for range 10 {
			if refs := r.upload(window); refs[0].Object != refs[4].Object {
				r.Fatal("a window of requests was split")
			}
		}
		if took := time.Since(began); took != 500*time.Millisecond { // on the virtual clock
			r.Errorf("ten windows took %v", took)
		}
	})
}
