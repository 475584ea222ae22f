package l0

import (
	"time"

	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

const (
	// blockSize is the usual unit of downloads, so that one GET serves the batches of many partitions.
	blockSize = 512 << 10
	// maxReadBlocks bounds the downloads for one Read, however large the cache is.
	maxReadBlocks = 64
	// If reuseSample evicted blocks were read fewer than minReuse times on average, the cache downloads exact ranges
	// instead of whole blocks for exactPause.
	exactPause  = 30 * time.Second
	reuseSample = 32
	minReuse    = 3
)

// block is a range of an object's bytes that does not cross a multiple of blockSize.
type block struct {
	object     l0ref.Object
	start, end int64
}

// whole returns the largest block that contains b.
func (b block) whole() block {
	start := b.start / blockSize * blockSize
	return block{b.object, start, min(start+blockSize, b.object.Size)}
}

// weight is a download's share of the in-flight budget. The minimum bounds the number of requests in flight.
func (b block) weight() int64 { return max(b.end-b.start, blockSize/4) }

// blockRead is the range of a block that one Read needs, for some consecutive references.
type blockRead struct {
	block
	first, last int // indexes of the references
	err         error
}

// plan lists the ranges of the first n references, at least one. It stops at maxBlocks, or where the objects together
// exceed maxSpan bytes: a consumer's other partitions need the rest of these objects, in any order.
func plan(refs []l0ref.Ref, maxBlocks int, maxSpan int64) (reads []blockRead, n int) {
	var span int64
	for i, ref := range refs {
		if i == 0 || ref.Object != refs[i-1].Object {
			span += ref.Object.Size
			if i > 0 && (span > maxSpan || len(reads) >= maxBlocks) {
				return reads, i
			}
		}
		for b := (block{object: ref.Object, start: ref.Position}); b.start < ref.End(); b.start = b.end {
			b.end = min(b.whole().end, ref.End())
			if k := len(reads) - 1; k >= 0 && reads[k].whole() == b.whole() && reads[k].end <= b.start {
				reads[k].end = b.end
				reads[k].last = i
			} else {
				reads = append(reads, blockRead{block: b, first: i, last: i})
			}
		}
	}
	return reads, len(refs)
}

// copyFrom fills the read's part of the batches from a download that contains its range.
func (r *blockRead) copyFrom(d *download, refs []l0ref.Ref, batches [][]byte) {
	r.err = d.err
	if r.err != nil {
		return
	}
	for i := r.first; i <= r.last; i++ {
		from := max(refs[i].Position, r.start)
		copy(batches[i][from-refs[i].Position:], d.data[from-d.start:r.end-d.start])
	}
}

// reuse detects that whole blocks leave the cache before other partitions have used them. Exact ranges then need about
// as many requests, and far fewer bytes.
type reuse struct {
	blocks, reads int
	exactUntil    time.Time
}

func (u *reuse) exact() bool { return time.Now().Before(u.exactUntil) }

func (u *reuse) evicted(d *download) {
	if len(d.data) < blockSize || u.exact() {
		return
	}
	u.blocks++
	u.reads += d.reads
	if u.blocks < reuseSample {
		return
	}
	if u.reads < minReuse*u.blocks {
		u.exactUntil = time.Now().Add(exactPause)
	}
	u.blocks, u.reads = 0, 0
}
