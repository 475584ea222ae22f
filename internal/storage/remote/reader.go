package remote

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// ReaderSettings bound a reader's memory and concurrency.
type ReaderSettings struct {
	IndexBytes int64           // memory for the indexes of data files (remote.log.index.file.cache.total.size.bytes)
	CacheBytes int64           // memory for decoded blocks, including read-ahead
	Stale      time.Duration   // maximum age of the table version that reads are served from
	Loads      int             // concurrent reads of data files
	BlockBytes int64           // target size of a block, in bytes of the data file
	BlockRows  int64           // target size of a block in rows; the first target reached ends the block
	AheadBytes int64           // maximum read-ahead for one consumer, in decoded bytes
	Turns      *datafile.Turns // limits concurrent decoding; nil means no limit beyond Loads
}

// NewReaderSettings returns the settings for a configuration. The caller may add Turns.
func NewReaderSettings(c *config.Config) ReaderSettings {
	return ReaderSettings{
		IndexBytes: int64(c.Storage.Remote.IndexCache),
		CacheBytes: int64(c.Storage.Remote.ReadCache),
		Stale:      c.Storage.Remote.MetadataAge,
		Loads:      32,
		BlockBytes: 256 << 10,
		BlockRows:  1000,
		AheadBytes: 32 << 20,
	}
}

const (
	// loadTimeout bounds each read from the store, which continues after its readers have stopped waiting.
	loadTimeout = time.Minute
	// fileGap and objectGap are the widest gaps between two ranges that one request may cover.
	fileGap   = 64 << 10
	objectGap = 8 << 20
	// maxPrefetches bounds the concurrent prefetches of next files.
	maxPrefetches = 64
)

// Reader reads the records of the remote tier's tables. It is safe for concurrent use.
type Reader struct {
	ReaderSettings
	tier *Tier
	gap  int64
	now  func() time.Duration

	mu             sync.Mutex
	indexes        map[string]*index        // by location
	logged         map[partition.Ref]string // the last logged failure of each partition, until a read succeeds
	lastPrefetched string                   // location of a data file

	files         *cache[string, fileMetadata]
	blockCache    *cache[blockKey, cached]
	loadSlots     *semaphore.Weighted
	prefetchSlots *semaphore.Weighted
	cursors       cursors
}

var _ partition.Remote = (*Reader)(nil)

// NewReader returns a reader of a tier, without any I/O. indexBytes receives the size of the index cache whenever it
// changes, and may be nil.
func NewReader(t *Tier, s ReaderSettings, indexBytes func(int64)) *Reader {
	began := time.Now()
	r := &Reader{
		ReaderSettings: s, tier: t, gap: objectGap, now: func() time.Duration { return time.Since(began) },
		indexes: map[string]*index{}, logged: map[partition.Ref]string{},
		files: newCache[string, fileMetadata](s.IndexBytes), blockCache: newCache[blockKey, cached](s.CacheBytes),
		loadSlots: semaphore.NewWeighted(int64(s.Loads)), prefetchSlots: semaphore.NewWeighted(maxPrefetches),
	}
	r.files.onResize = indexBytes
	r.blockCache.onFree = cached.free
	if strings.HasPrefix(t.Path, "file:") {
		r.gap = fileGap
	}
	return r
}

// SetIndexBytes changes how much memory the indexes of data files may take.
func (r *Reader) SetIndexBytes(n int64) { r.files.setLimit(n) }

// Read implements partition.Remote.
func (r *Reader) Read(
	ctx context.Context, ref partition.Ref, q partition.RemoteRead, sink partition.RemoteSink,
) (int64, error) {
	return r.read(ctx, ref, q, nil, sink)
}

// read is Read with an optional filter. A missing file was probably rewritten by an engine, so read refreshes the
// snapshot and retries once.
func (r *Reader) read(
	ctx context.Context, ref partition.Ref, q partition.RemoteRead, filter *filter, sink partition.RemoteSink,
) (int64, error) {
	x, err := r.findIndex(ctx, ref.ID)
	if err != nil {
		return q.From, r.failed(ref, err)
	}
	w := scan{Reader: r, ref: ref, q: q, filter: filter, sink: sink, next: q.From}
	progress, consumers := r.cursors.find(cursor{ref, q.From}, r.now())
	w.window = r.aheadWindow(int64(q.Bytes), progress, consumers)
	w.runWindow = r.aheadWindow(runRequestFactor*int64(q.Bytes), progress, consumers)
	w.crowded = consumers > 1 && w.window < min(int64(q.Bytes), 2*datafile.DefaultPageBytes)
	defer func() {
		if w.advanced && filter == nil {
			r.cursors.move(cursor{ref, q.From}, w.next, progress+int64(q.Bytes))
		}
	}()
	var stale *snapshot // a snapshot that lists a missing file
	for w.next < q.End && !w.done {
		s, end, err := x.matchingLog(ctx, ref.Partition, &q, w.next, r.Stale)
		if err == nil && s == stale {
			s, err = x.renew(ctx, stale)
		}
		if err != nil {
			return w.next, r.failed(ref, err)
		}
		switch start := min(s.starts[ref.Partition], end); {
		case w.next >= start:
		case filter == nil:
			// The caller's log start is outdated. Skipping the rows would hide their loss from the consumer.
			return w.next, fmt.Errorf("%w: the table's log start is %d", partition.ErrRemote, start)
		case filter.logOnly:
			w.next = start
			continue
		}
		w.snapshot, w.q.End = s, end
		until := min(end, s.ends[ref.Partition])
		switch list := s.from(ref.Partition, w.next); {
		case s.hasHidden(ref.Partition, w.next, end):
			err = w.interleave(ctx)
		case len(list) > 0 && list[0].first < end: // otherwise the remaining records were deleted
			w.next = max(w.next, list[0].first)
			until = min(list[0].last+1, end)
			err = w.cluster(ctx, &list[0])
		}
		switch {
		case errors.Is(err, objstore.ErrNotFound) && stale == nil:
			stale = s
		case err != nil:
			return w.next, r.failed(ref, err)
		case !w.done:
			w.next = max(w.next, until)
			stale = nil
		}
	}
	r.succeeded(ref)
	return w.next, nil
}

// prefetch starts loading the records at an offset, and does not wait.
func (r *Reader) prefetch(ref partition.Ref, q partition.RemoteRead) {
	if !r.prefetchSlots.TryAcquire(1) {
		return
	}
	go func() {
		defer r.prefetchSlots.Release(1)
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		// The consumer's own Read reports any error.
		_, _ = r.Read(ctx, ref, q, func(*record.Record, int64) bool { return false })
	}()
}
