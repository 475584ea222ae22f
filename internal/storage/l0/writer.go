package l0

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// errBusy refuses batches while the store is too slow for them.
var errBusy = errors.New("too many L0 uploads are waiting for the object store")

const (
	// earlyShare: an early flush follows the previous one by a fifth of the interval, which bounds the PUTs.
	earlyShare = 5
	// gatherShare: it also waits a hundredth of the interval, for the producer's other requests.
	gatherShare = 100
)

// WriterSettings control how batches are gathered and uploaded.
type WriterSettings struct {
	FlushInterval time.Duration // longest time that a batch waits for others
	ObjectBytes   int           // objects stay below this size, unless a single batch is larger
	UploadEpoch   time.Duration
	Uploads       int           // PUTs in flight
	UploadTimeout time.Duration // bounds a PUT, and separately the wait for its turn
	QueuedBytes   int64         // further batches are refused while this much is waiting
}

// Observer receives measurements. Its methods must not block.
type Observer interface {
	L0Uploaded(batches int, bytes int64, took time.Duration, err error)
	// L0BlockRead counts a cache lookup; result is hit, shared or miss.
	L0BlockRead(result string)
	L0Usage(storedBytes, backlogBytes int64)
	L0Throttled(delay time.Duration, refused bool)
}

// Upload is a batch to be stored in an L0 object.
type Upload struct {
	Topic     string
	Partition int32
	Raw       []byte // a valid record batch, which must not change until Done is called
	// AppendMs is the partition's current append time, or 0. The object's deadline will be well above it.
	AppendMs uint64
	// Early shortens the flush interval of the batch's object, because its producer cannot send more meanwhile.
	Early bool
	// Done is called once, without locks held, and must not block. The reference lacks its timestamp fields.
	Done func(l0ref.Ref, error)
}

// Writer gathers batches of all partitions into L0 objects. Objects finish in any order. It is safe for concurrent use.
type Writer struct {
	settings WriterSettings
	objects  *Objects
	backlog  *Backlog
	observer Observer

	ctx    context.Context
	cancel context.CancelFunc
	slots  *semaphore.Weighted // bounds the PUTs in flight
	lastID atomic.Uint64
	queued atomic.Int64

	mu      sync.Mutex
	open    *openObject // nil while no batch is waiting for a flush
	flushed time.Time
}

// openObject holds the batches of an object that is not flushed yet.
type openObject struct {
	uploads []Upload
	bytes   int
	timer   *time.Timer
	due     time.Time // when the timer fires
}

// NewWriter returns a writer. It has no goroutine while it is idle.
func NewWriter(s WriterSettings, objects *Objects, backlog *Backlog, observer Observer) *Writer {
	w := &Writer{
		settings: s, objects: objects, backlog: backlog, observer: observer,
		slots: semaphore.NewWeighted(int64(max(s.Uploads, 1))),
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.lastID.Store(rand.Uint64()) // so that writers need not coordinate their names
	return w
}

// Upload adds a batch to the next object. It does not block.
func (w *Writer) Upload(u Upload) {
	if w.queued.Load() >= w.settings.QueuedBytes {
		u.Done(l0ref.Ref{}, errBusy)
		return
	}
	w.queued.Add(int64(len(u.Raw)))
	w.mu.Lock()
	defer w.mu.Unlock()
	capacity := w.settings.ObjectBytes - len(objectHeader)
	if w.open != nil && w.open.bytes+len(u.Raw) >= capacity {
		w.flushLocked()
	}
	if w.open == nil {
		w.beginLocked()
	}
	w.open.uploads = append(w.open.uploads, u)
	w.open.bytes += len(u.Raw)
	if w.open.bytes >= capacity {
		w.flushLocked()
	} else if u.Early {
		w.hastenLocked()
	}
}

// hastenLocked brings the open object's flush forward.
func (w *Writer) hastenLocked() {
	interval := w.settings.FlushInterval
	wait := max(interval/earlyShare-time.Since(w.flushed), interval/gatherShare)
	if due := time.Now().Add(wait); due.Before(w.open.due) {
		w.open.due = due
		w.open.timer.Reset(wait)
	}
}

// beginLocked opens an object. Under steady traffic the interval counts from the previous flush, so that a producer
// that waits for each acknowledgement does not pay for both the PUT and a whole interval.
func (w *Writer) beginLocked() {
	wait := w.settings.FlushInterval
	if since := time.Since(w.flushed); since < wait {
		wait -= since
	}
	g := &openObject{due: time.Now().Add(wait)}
	g.timer = time.AfterFunc(wait, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.open == g {
			w.flushLocked()
		}
	})
	w.open = g
}

func (w *Writer) flushLocked() {
	g := w.open
	g.timer.Stop()
	w.open, w.flushed = nil, time.Now()
	for epoch, uploads := range splitByUploadEpoch(g.uploads, uint64(w.flushed.UnixMilli()), w.settings.UploadEpoch) {
		go w.write(l0ref.Object{UploadEpoch: epoch, ID: w.lastID.Add(1)}, uploads)
	}
}

// Close abandons the uploads in progress. Their batches, and all later ones, fail.
func (w *Writer) Close() { w.cancel() }
