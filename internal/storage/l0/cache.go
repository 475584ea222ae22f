package l0

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

const (
	// blockSize is the unit of downloads. It trades the requests of a consumer of large batches against the bytes that a
	// consumer of a few small batches downloads in vain.
	blockSize = 512 << 10
	// blockOverhead is counted for each cached block beside its bytes.
	blockOverhead = 256
	// downloadTimeout bounds a GET, which continues after its readers have stopped waiting.
	downloadTimeout = 30 * time.Second
	// maxReadBlocks bounds the downloads for one Read, however large the cache is.
	maxReadBlocks = 64
)

// block is the part of an object that starts at a multiple of blockSize.
type block struct {
	object l0ref.Object
	start  int64
}

func (b block) end() int64 { return min(b.start+blockSize, b.object.Size) }

// download is a GET in progress. Its other fields are set before done is closed.
type download struct {
	done chan struct{}
	data []byte
	err  error
}

// Cache reads batches through a bounded cache of blocks. Concurrent readers of a block share one GET. It is safe for
// concurrent use.
type Cache struct {
	objects  *Objects
	observer Observer
	maxBytes int64         // of cached blocks
	slots    chan struct{} // one for each download

	mu        sync.Mutex
	blocks    *simplelru.LRU[block, []byte]
	bytes     int64
	downloads map[block]*download
}

// NewCache returns a cache that uses at most the given memory, a quarter of it for downloads in progress.
func NewCache(objects *Objects, bytes int64, observer Observer) *Cache {
	c := &Cache{
		objects: objects, observer: observer, maxBytes: bytes - bytes/4,
		slots: make(chan struct{}, max(bytes/4/blockSize, 1)), downloads: map[block]*download{},
	}
	c.blocks, _ = simplelru.NewLRU(math.MaxInt, func(_ block, data []byte) { c.bytes -= int64(len(data)) + blockOverhead }) // fails only for size 0
	return c
}

// blockRead is what one Read needs of a block: its part of some consecutive references.
type blockRead struct {
	block
	first, last int // indexes of the references
	err         error
}

// plan lists the blocks of the first n references. It stops at as many blocks as can be downloaded at once. Otherwise
// reading one partition would evict the blocks that the consumer's next partition shares with it.
func (c *Cache) plan(refs []l0ref.Ref) (reads []blockRead, n int) {
	for i, ref := range refs {
		for start := ref.Position / blockSize * blockSize; start < ref.End(); start += blockSize {
			b := block{ref.Object, start}
			switch last := len(reads) - 1; {
			case last >= 0 && reads[last].block == b:
				reads[last].last = i
			case start <= ref.Position && len(reads) >= min(cap(c.slots), maxReadBlocks):
				return reads, i
			default:
				reads = append(reads, blockRead{block: b, first: i, last: i})
			}
		}
	}
	return reads, len(refs)
}

// Read returns verified copies of the batches of the first references: at least one, or else an error. Cached batches are
// returned even if ctx has ended.
func (c *Cache) Read(ctx context.Context, refs []l0ref.Ref) ([][]byte, error) {
	reads, n := c.plan(refs)
	batches := make([][]byte, n)
	for i := range batches {
		batches[i] = make([]byte, refs[i].Length)
	}
	var wg sync.WaitGroup
	for i := range reads {
		r := &reads[i]
		if data, ok := c.cached(r.block); ok {
			r.copy(data, refs, batches)
			continue
		}
		d, err := c.start(ctx, r.block)
		if r.err = err; err != nil {
			break
		}
		wg.Go(func() { // copies on arrival, so that a slow block keeps no other in memory
			select {
			case <-d.done:
				if r.err = d.err; r.err == nil {
					r.copy(d.data, refs, batches)
				}
			case <-ctx.Done():
				r.err = ctx.Err()
			}
		})
	}
	wg.Wait()
	var err error
	if i := slices.IndexFunc(reads, func(r blockRead) bool { return r.err != nil }); i >= 0 {
		n, err = reads[i].first, reads[i].err
	}
	for i := range n {
		if damaged := c.objects.Verify(refs[i], batches[i]); damaged != nil {
			c.evict(refs[i])
			n, err = i, damaged
			break
		}
	}
	if n == 0 {
		return nil, err
	}
	return batches[:n], nil
}

func (r *blockRead) copy(data []byte, refs []l0ref.Ref, batches [][]byte) {
	for i := r.first; i <= r.last; i++ {
		from := max(refs[i].Position, r.start)
		copy(batches[i][from-refs[i].Position:], data[from-r.start:])
	}
}

func (c *Cache) cached(b block) ([]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	data, ok := c.blocks.Get(b)
	if ok {
		c.observer.L0BlockRead("hit")
	}
	return data, ok
}

// evict drops the blocks of a damaged batch, so that a repaired object is read again.
func (c *Cache) evict(ref l0ref.Ref) {
	reads, _ := c.plan([]l0ref.Ref{ref})
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range reads {
		c.blocks.Remove(r.block)
	}
}

// start joins the download of a block, or begins it once a slot is free.
func (c *Cache) start(ctx context.Context, b block) (*download, error) {
	c.mu.Lock()
	d := c.joinLocked(b)
	c.mu.Unlock()
	if d != nil {
		return d, nil
	}
	select {
	case c.slots <- struct{}{}: // even if ctx has ended: the reader will come back
	default:
		select {
		case c.slots <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if d = c.joinLocked(b); d != nil {
		<-c.slots
		return d, nil
	}
	c.observer.L0BlockRead("miss")
	d = &download{done: make(chan struct{})}
	c.downloads[b] = d
	go c.download(b, d)
	return d, nil
}

// joinLocked returns another reader's download of a block, which may have just finished, or nil.
func (c *Cache) joinLocked(b block) *download {
	d := c.downloads[b]
	if data, ok := c.blocks.Get(b); ok {
		d = &download{done: make(chan struct{}), data: data}
		close(d.done)
	}
	if d != nil {
		c.observer.L0BlockRead("shared")
	}
	return d
}

func (c *Cache) download(b block, d *download) {
	ctx, cancel := context.WithTimeout(context.Background(), downloadTimeout)
	defer cancel()
	d.data = make([]byte, b.end()-b.start)
	d.err = c.objects.ReadRange(ctx, b.object, d.data, b.start)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.downloads, b)
	if d.err == nil {
		c.blocks.Add(b, d.data)
		for c.bytes += int64(len(d.data)) + blockOverhead; c.bytes > c.maxBytes; {
			c.blocks.RemoveOldest()
		}
	}
	close(d.done)
	<-c.slots
}
