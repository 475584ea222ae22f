package remote

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// tieredLog is one partition across all tiers, with brokers, a producer and a stand-in for the storage worker.
type tieredLog struct {
	*rig
	redis      *redistest.Server
	localStore *redisstream.Store
	keys       redisstream.Keys
	claim      redisstream.Claim
	written    atomic.Int64 // records acknowledged
}

func newTieredLog(t testing.TB, s ReaderSettings) *tieredLog {
	w := &tieredLog{rig: newRig(t, s), redis: redistest.Start(t)}
	w.localStore = w.openLocalStore()
	w.keys = redisstream.NewKeys("korvet", w.ref.Topic, 0)
	w.claim = redisstream.Claim{TopicID: w.ref.TopicID(), Fence: 1}
	return w
}

func (w *tieredLog) openLocalStore() *redisstream.Store {
	parsed, err := redisconn.ParseURI(w.redis.URI())
	if err != nil {
		w.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 2, 2, 2*time.Second
	localStore := redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	w.Cleanup(localStore.Close)
	return localStore
}

func (w *tieredLog) broker(owner string) *partition.Manager {
	s := partition.NewSettings(config.Defaults())
	s.Owner, s.TailCacheBytes, s.RemoteMaxWait = owner, 20<<10, time.Minute
	m := partition.NewManager(s, partition.Dependencies{
		LocalStore: w.openLocalStore(), Remote: NewReader(w.tier, w.reader.ReaderSettings, nil),
		Log: slog.New(slog.DiscardHandler),
	})
	w.Cleanup(func() { w.close(m) })
	return m
}

func (w *tieredLog) close(m *partition.Manager) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	_ = m.Close(ctx)
}

// firstTimestamp is the timestamp of offset 0. Timestamps rise by one per record.
const firstTimestamp = 1_600_000_000_000

func value(o int64) string { return fmt.Sprintf("value of %d ....................................", o) }

// produce appends n records, a batch at a time.
func (w *tieredLog) produce(m *partition.Manager, n int) {
	w.Helper()
	for ; n > 0; n -= 20 {
		base := w.written.Load()
		var b batch.Builder
		b.Reset(nil, batch.BuildOptions{})
		for i := base; i < base+20; i++ {
			b.Put(&record.Record{
				Offset: i - base, Timestamp: firstTimestamp + i, Key: []byte("k"), Value: []byte(value(i)),
			})
		}
		raw := b.Finish()
		redistest.Eventually(w, "a batch to be accepted", func() bool {
			parsed, err := batch.Parse(slices.Clone(raw), batch.Limits{})
			if err != nil {
				w.Error(err)
				return true
			}
			done := make(chan error, 1)
			opt := partition.AppendOptions{AllReplicas: true, Segment: partition.SegmentPolicy{Bytes: 30 << 10}}
			m.Append(w.ref, parsed, opt, func(a partition.Appended, err error) {
				if err == nil && a.BaseOffset != base {
					w.Errorf("appended at %d, want %d", a.BaseOffset, base)
				}
				done <- err
			})
			return <-done == nil
		})
		w.written.Add(20)
	}
}

// rows collects entries as rows of a data file.
type rows struct{ list []datafile.Row }

func (r *rows) PutEntry(e *redisstream.Entry) bool {
	rec := e.Record
	rec.Key, rec.Value = slices.Clone(rec.Key), slices.Clone(rec.Value)
	r.list = append(r.list, datafile.Row{Record: rec, AppendMs: int64(e.ID.Ms)})
	return true
}

// tick imitates a pass of the storage worker: it records the previous commit, copies, and drops all but keep segments.
func (w *tieredLog) tick(ctx context.Context, keep int) error {
	v, err := w.localStore.ReadStatus(ctx, w.keys)
	if err != nil {
		return err
	}
	state, err := w.table.State(ctx)
	if err != nil {
		return err
	}
	end := state.Ends[0]
	if end > 0 {
		if _, err := w.localStore.RaiseTiered(ctx, w.keys, w.claim, end); err != nil {
			return err
		}
	}
	var files []manifest.Added
	for _, seg := range v.Segments {
		if seg.Base < end {
			continue
		}
		var got rows
		if _, err := w.localStore.Range(ctx, w.keys.Segment(seg.Number), redisstream.ID{}, true, 1<<20,
			&got); err != nil {
			return err
		}
		offsets := make([]int64, len(got.list))
		for i := range got.list {
			offsets[i] = got.list[i].Offset
		}
		files = append(files, w.write(offsets, func(o int64) datafile.Row {
			return got.list[o-got.list[0].Offset]
		}, testOptions))
	}
	if len(files) > 0 {
		if _, err := commit.Append(ctx, w.table, state, 1, files); err != nil {
			return err
		}
	}
	for i := 0; i < len(v.Segments)-keep && v.Segments[i].Last < end; i++ {
		if _, err := w.localStore.DropSegment(ctx, w.keys, w.claim, v.Segments[i]); err != nil {
			return err
		}
	}
	return nil
}

// check verifies one read from an offset and returns the next offset.
func (w *tieredLog) check(m *partition.Manager, from int64, most int) int64 {
	res, err := m.Read(context.Background(), w.ref,
		partition.ReadRequest{Offset: from, MaxBytes: most, AtLeastOne: true}, nil)
	if err != nil {
		w.Errorf("read at %d: %v", from, err)
		return -1
	}
	next := from
	for rest := res.Batches; len(rest) > 0; {
		h, ok := batch.Peek(rest)
		var b kmsg.RecordBatch
		if err := b.ReadFrom(rest[:max(h.Size, 0)]); !ok || err != nil {
			w.Errorf("read at %d: batch %+v: %v", from, h, err)
			return -1
		}
		for body := b.Records; len(body) > 0; {
			var r kmsg.Record
			length, n := binary.Varint(body)
			if err := r.ReadFrom(body[:n+int(length)]); err != nil {
				w.Errorf("read at %d: %v", from, err)
				return -1
			}
			body = body[n+int(length):]
			if o := b.FirstOffset + int64(r.OffsetDelta); o >= from {
				if o != next || string(r.Value) != value(o) ||
					b.FirstTimestamp+r.TimestampDelta64 != firstTimestamp+o || string(r.Key) != "k" {
					w.Errorf("read at %d: offset %d (%q) where %d is next", from, o, r.Value, next)
					return -1
				}
				next++
			}
		}
		rest = rest[h.Size:]
	}
	return next
}

// loop repeats a step in the background until it fails or the context ends.
func (w *tieredLog) loop(ctx context.Context, all *sync.WaitGroup, step func() bool) {
	all.Go(func() {
		for ctx.Err() == nil && !w.Failed() {
			if !step() {
				return
			}
		}
	})
}

func TestLogStaysConsistentWhileSegmentsAreCopiedAndDropped(t *testing.T) {
	w := newTieredLog(t, small())
	first, second := w.broker("1/a"), w.broker("2/b")
	w.produce(first, 200)
	ctx, stop := context.WithCancel(t.Context())
	var all, behind sync.WaitGroup
	copying, halt := context.WithCancel(t.Context())
	defer halt()
	for i, m := range []*partition.Manager{first, second} {
		random := rand.New(rand.NewPCG(uint64(i), 9))
		next := int64(0)
		w.loop(ctx, &all, func() bool { // from the start, over and over
			if next >= w.written.Load() {
				next = 0
			}
			next = w.check(m, next, 20_000)
			return next >= 0
		})
		spots := rand.New(rand.NewPCG(uint64(i), 8))
		w.loop(ctx, &all, func() bool {
			from := spots.Int64N(w.written.Load())
			if next := w.check(m, from, 3000); next <= from {
				w.Errorf("nothing at %d of %d", from, w.written.Load())
				return false
			}
			return true
		})
		w.loop(ctx, &all, func() bool {
			written := w.written.Load()
			o := random.Int64N(written)
			got, err := m.OffsetForTime(context.Background(), w.ref, firstTimestamp+o)
			if err != nil || got.Offset != o || got.Timestamp != firstTimestamp+o {
				w.Errorf("time of %d of %d: %+v, %v", o, written, got, err)
				return false
			}
			largest, err := m.MaxTimestamp(context.Background(), w.ref)
			if err != nil || largest.Offset < written-1 || largest.Timestamp != firstTimestamp+largest.Offset {
				w.Errorf("largest of %d: %+v, %v", written, largest, err)
				return false
			}
			b, err := m.Bounds(context.Background(), w.ref)
			if err != nil || b.LogStart != 0 || b.LocalStart > b.HighWatermark ||
				b.LocalStart > 0 && b.TieredEnd < b.LocalStart {
				w.Errorf("bounds %+v, %v", b, err)
				return false
			}
			return true
		})
	}
	keep := rand.New(rand.NewPCG(5, 5))
	w.loop(copying, &behind, func() bool {
		if err := w.tick(context.Background(), keep.IntN(3)); err != nil {
			w.Error(err)
			return false
		}
		return true
	})
	w.produce(first, 4000)
	stop()
	all.Wait()
	if t.Failed() {
		return
	}
	w.close(first)
	ctx, stop = context.WithCancel(t.Context())
	next := int64(0)
	w.loop(ctx, &all, func() bool {
		next = w.check(second, next, 20_000) % max(1, w.written.Load())
		return next >= 0
	})
	w.produce(second, 2000)
	stop()
	all.Wait()
	redistest.Eventually(t, "all sealed segments to be in the table", func() bool {
		b, err := second.Bounds(t.Context(), w.ref)
		return err == nil && b.LocalStart > 5000
	})
	halt()
	behind.Wait()
	third := w.broker("3/c")
	for next := int64(0); next < w.written.Load() && !t.Failed(); {
		next = w.check(third, next, 50_000)
	}
	v, err := w.localStore.ReadStatus(t.Context(), w.keys)
	if err != nil || v.LocalStart < 4000 || len(v.Segments) > 3 {
		t.Errorf("in the end Redis has %d to %d in %d segments, %v", v.LocalStart, v.LastSeq, len(v.Segments), err)
	}
}
