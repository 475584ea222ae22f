package collection

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// The default settings. Tests move the collector's clock instead of waiting.
const (
	epochLength = 10 * time.Minute
	grace       = time.Hour
)

var discard = slog.New(slog.DiscardHandler)

type noObserver struct{}

func (noObserver) L0Uploaded(int, int64, time.Duration, error) {}
func (noObserver) L0BlockRead(string)                          {}
func (noObserver) L0Usage(int64, int64)                        {}
func (noObserver) L0Throttled(time.Duration, bool)             {}
func (noObserver) L0Collected(int, error)                      {}
func (noObserver) L0OldestReference(time.Duration)             {}

// sharedStore implements partition.L0, and counts the uploads in progress.
type sharedStore struct {
	uploads *sync.WaitGroup
	writer  *l0.Writer
	*l0.Cache
}

func (s sharedStore) Upload(u l0.Upload) {
	done := u.Done
	u.Done = func(ref l0ref.Ref, err error) { done(ref, err); s.uploads.Done() }
	s.uploads.Add(1)
	s.writer.Upload(u)
}

// rig is a Redis and an object store.
type rig struct {
	*testing.T
	redis      *redistest.Server
	localStore *redisstream.Store
	store      objstore.Store
	dir        string
	uploads    sync.WaitGroup
	topics     []*metadata.Topic
	elapsed    time.Duration // how far collectors are in the future
}

func newRig(t *testing.T, redis *redistest.Server) *rig {
	redis.Do("FLUSHALL")
	r := &rig{
		T: t, redis: redis, localStore: workertest.OpenLocalStore(t, redis.URI()), dir: "file://" + t.TempDir() + "/",
	}
	var err error
	r.store, err = objstore.Open(t.Context(), r.dir, objstore.S3{})
	r.must(nil, err)
	return r
}

func (r *rig) must(_ any, err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) create(name string) partition.Ref {
	t := &metadata.Topic{Name: name, ID: uuid.Must(uuid.NewV7()), Partitions: 1}
	r.topics = append(r.topics, t)
	return partition.Ref{Topic: name, ID: t.ID}
}

// broker returns the partitions of a broker without a tail cache.
func (r *rig) broker(localStore *redisstream.Store, store objstore.Store) *partition.Manager {
	objects := l0.NewObjects(store, r.dir)
	writing := l0.WriterSettings{
		FlushInterval: time.Millisecond, ObjectBytes: 1 << 20, UploadEpoch: epochLength,
		UploadTimeout: time.Minute, QueuedBytes: 1 << 20,
	}
	writer := l0.NewWriter(writing, objects, l0.NewBacklog(objects, 1<<30, noObserver{}, discard), noObserver{})
	shared := sharedStore{&r.uploads, writer, l0.NewCache(objects, 1<<20, noObserver{})}
	s := partition.NewSettings(config.Defaults())
	s.Owner, s.TailCacheBytes = "1/"+uuid.Must(uuid.NewV7()).String(), 1
	s.RemoteMaxWait, s.RemoteSearch = time.Minute, time.Minute
	m := partition.NewManager(s, partition.Dependencies{
		LocalStore: localStore, L0: shared, Log: discard, Cluster: partition.Standalone{OthersDead: true},
	})
	r.Cleanup(func() { _ = m.Close(r.Context()) }) // the context has ended, so nothing is awaited
	return m
}

// produce appends one record of an idempotent producer. Its value is its sequence number.
func produce(
	ctx context.Context, m *partition.Manager, ref partition.Ref, sequence byte, layout record.Layout,
) (partition.Appended, error) {
	var builder batch.Builder
	builder.Reset(nil, batch.BuildOptions{})
	builder.Put(&record.Record{Value: []byte{sequence}})
	raw := builder.Finish()
	clear(raw[43:57]) // producer id, epoch and sequence
	raw[56] = sequence
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	b, err := batch.Parse(raw, batch.Limits{})
	if err != nil {
		return partition.Appended{}, err
	}
	return redisio.Await(ctx, func(done func(partition.Appended, error)) {
		m.Append(ref, b, partition.AppendOptions{Layout: layout}, done)
	})
}

// write appends one referenced record through a new broker.
func (r *rig) write(ref partition.Ref) *partition.Manager {
	r.Helper()
	m := r.broker(r.localStore, r.store)
	r.must(produce(r.Context(), m, ref, 0, record.SharedLayout))
	return m
}

// expectLog checks that a partition has the records 0 to n - 1.
func (r *rig) expectLog(m *partition.Manager, ref partition.Ref, n int64) {
	r.Helper()
	for offset := range n {
		res, err := m.Read(r.Context(), ref, partition.ReadRequest{Offset: offset, AtLeastOne: true, MaxBytes: 1}, nil)
		h, invalid := batch.Verify(res.Batches)
		err = errors.Join(err, invalid)
		if err != nil || res.LogEnd != n || h.BaseOffset != offset || int64(res.Batches[h.Size-2]) != offset {
			r.Fatalf("offset %d of %d: %+v, %v", offset, n, res, err)
		}
	}
}

// later is a Redis whose clock is ahead.
type later struct {
	*redisstream.Store
	by *time.Duration
}

func (l later) ReadStatuses(ctx context.Context, keys []redisstream.Keys) ([]redisstream.PartitionStatus, error) {
	statuses, err := l.Store.ReadStatuses(ctx, keys)
	for i := range statuses {
		statuses[i].Now += uint64(l.by.Milliseconds())
	}
	return statuses, err
}

func (r *rig) collector(localStore *redisstream.Store, store objstore.Store) *Collector {
	objects := l0.NewObjects(store, r.dir)
	return &Collector{
		Namespace: "korvet", UploadEpoch: epochLength, Grace: grace, Objects: objects,
		Backlog: l0.NewBacklog(objects, 1<<30, noObserver{}, discard), Redis: later{localStore, &r.elapsed},
		Topics:   func(context.Context) ([]*metadata.Topic, error) { return r.topics, nil },
		Observer: noObserver{}, Log: discard, Now: func() time.Time { return time.Now().Add(r.elapsed) },
	}
}

// collectAfter runs a new collector after each of the pauses.
func (r *rig) collectAfter(pauses ...time.Duration) {
	r.Helper()
	for _, pause := range pauses {
		r.elapsed += pause + time.Second
		r.must(r.collector(r.localStore, r.store).Collect(r.Context()))
	}
}

// expectFiles counts the L0 objects together with the collector's state.
func (r *rig) expectFiles(want int) {
	r.Helper()
	var files []string
	r.must(nil, r.store.List(r.Context(), r.dir, func(o objstore.Object) error {
		files = append(files, o.Location)
		return nil
	}))
	if len(files) != want {
		r.Fatalf("files %v, want %d", files, want)
	}
}
