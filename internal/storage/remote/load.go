package remote

import (
	"context"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// blockKey identifies a block of a data file.
type blockKey struct {
	location string
	index    int
}

// block holds decoded records in offset order.
type block = datafile.Block

// blockEntry is a cached or loading block.
type blockEntry = entry[blockKey, *block]

// withBlock calls do with a decoded block, which is valid until do returns. On a cache miss it also loads the following
// blocks, up to about the given bytes of the file.
func (r *Reader) withBlock(ctx context.Context, d *dataFile, index int, bytes int64, do func(b *block)) error {
	e := r.acquireBlock(d, index, bytes)
	defer r.blockCache.release(e)
	b, err := awaitLoad(ctx, e)
	if err == nil {
		do(b)
	}
	return fileError(d.location, err)
}

// acquireBlock returns a block's entry, which the caller must release. On a cache miss it starts the load.
func (r *Reader) acquireBlock(d *dataFile, index int, bytes int64) *blockEntry {
	e, fresh := r.blockCache.acquire(blockKey{d.location, index})
	if fresh {
		r.load(d, e, bytes)
	}
	return e
}

// load starts reading the block of a new entry together with the following blocks. The run ends after the given bytes,
// with the row group, or at a block that is already cached or loading.
func (r *Reader) load(d *dataFile, first *blockEntry, bytes int64) {
	run := []*blockEntry{first}
	for i := first.key.index; bytes > d.blocks[i].Bytes && i+1 < len(d.blocks); i++ {
		if !d.blocks[i].SameGroup(&d.blocks[i+1]) {
			break
		}
		bytes -= d.blocks[i].Bytes
		e, fresh := r.blockCache.acquire(blockKey{d.location, i + 1})
		r.blockCache.release(e)
		if !fresh {
			break
		}
		run = append(run, e)
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		if err := r.loadSlots.Acquire(ctx, 1); err != nil {
			r.fail(run, err)
			return
		}
		defer r.loadSlots.Release(1)
		r.decode(ctx, d, run)
	}()
}

// decode reads a run of consecutive blocks, and completes each entry as soon as its block is decoded.
func (r *Reader) decode(ctx context.Context, d *dataFile, run []*blockEntry) {
	from := run[0].key.index
	src := source{r.tier.Store, d.location}
	blocks := d.blocks[from : from+len(run)]
	err := d.file.ReadBlocks(ctx, src, blocks, r.gap, r.Turns, func(b *block) bool {
		b.Sort()
		r.blockCache.complete(run[0], b, b.Weight(), nil)
		run = run[1:]
		return true
	})
	if err != nil {
		r.fail(run, err)
	}
}

// fail completes the entries of a run with an error.
func (r *Reader) fail(run []*blockEntry, err error) {
	for _, e := range run {
		r.blockCache.complete(e, nil, 0, err)
	}
}

// readAhead starts loading the missing blocks within window bytes of the file, counted from the block first. It reports
// whether the window extends past the end of the file.
func (r *Reader) readAhead(d *dataFile, first int, window int64) (beyond bool) {
	bytes := window
	for i := first; i < len(d.blocks) && bytes > 0; i++ {
		if !r.blockCache.has(blockKey{d.location, i}) {
			if bytes <= window/2 && i+1 < len(d.blocks) { // wait until a larger read is possible
				return false
			}
			r.blockCache.release(r.acquireBlock(d, i, bytes))
			return false
		}
		bytes -= d.blocks[i].Bytes
	}
	return bytes > 0
}
