package model

import (
	"context"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func (nopObserver) L0Uploaded(int, int64, time.Duration, error) {}
func (nopObserver) L0BlockRead(string)                          {}
func (nopObserver) L0Usage(int64, int64)                        {}
func (nopObserver) L0Throttled(time.Duration, bool)             {}

func (t *tier) objects() *l0.Objects { return l0.NewObjects(t.Store, t.NamespaceFolder()) }

// openL0 gives a broker access to L0 objects until ctx ends.
func (w *world) openL0(ctx context.Context, log *slog.Logger) partition.L0 {
	objects := w.openTier(log).objects()
	settings := l0.WriterSettings{
		FlushInterval: time.Millisecond, ObjectBytes: 256 << 10, UploadEpoch: 10 * time.Minute, Uploads: 2,
		UploadTimeout: retryTimeout, QueuedBytes: 1 << 30,
	}
	writer := l0.NewWriter(settings, objects, l0.NewBacklog(objects, 1<<40, nopObserver{}, log), nopObserver{})
	context.AfterFunc(ctx, writer.Close)
	return struct {
		*l0.Writer
		*l0.Cache
	}{writer, l0.NewCache(objects, 8<<20, nopObserver{})}
}

// route picks one of a shared topic's routes, so that references and inline batches are mixed in every segment.
func (w *world) route() partition.Route {
	if w.topic.Config.Layout != record.SharedLayout {
		return partition.Uploaded
	}
	return []partition.Route{partition.Uploaded, partition.UploadedEarly, partition.Inline}[w.rnd.IntN(3)]
}

// weigh returns the bytes of each of a partition's streams as retention.bytes counts them, the open one last.
func (w *world) weigh(view *redisstream.PartitionStatus) ([]int64, error) {
	bytes, err := w.external.MemoryUsage(w.ctx, view.Streams(w.keys), 0)
	if err != nil {
		return nil, err
	}
	for i, s := range view.Segments {
		bytes[i] += s.Referenced
	}
	bytes[len(view.Segments)] += view.Referenced
	return bytes, nil
}

// referencesEnd returns the offset after the last segment with references. They are deleted with the remote tier.
func referencesEnd(view *redisstream.PartitionStatus) (end int64) {
	if view.Referenced > 0 {
		return redisstream.EndOffset(view.LastSeq)
	}
	for _, s := range view.Segments {
		if s.Referenced > 0 {
			end = s.Last + 1
		}
	}
	return end
}
