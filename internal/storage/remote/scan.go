package remote

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sort"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// scan is the state of one read of a partition.
type scan struct {
	*Reader
	ref      partition.Ref
	snapshot *snapshot
	q        partition.RemoteRead
	filter   *filter
	sink     partition.RemoteSink
	next     int64 // next offset to read
	done     bool  // the read is complete
	advanced bool  // at least one record was consumed, so the consumer is probably sequential
	sent     bool  // the sink has taken a record; a response without one would not move the consumer
	window   int64 // decoded bytes to read ahead
	crowded  bool  // the window is smaller than a typical response
	rec      record.Record
}

// cluster sends the records of one cluster to the sink.
func (w *scan) cluster(ctx context.Context, c *cluster) error {
	if len(c.files) == 1 {
		f := &c.files[0]
		if !w.filter.wantsFile(f) {
			return nil
		}
		d, err := w.open(ctx, f)
		if err != nil {
			return err
		}
		if d.ordered {
			return w.file(ctx, f, d)
		}
	}
	return w.merge(ctx, c)
}

// file sends the records of a file whose blocks are in offset order to the sink.
func (w *scan) file(ctx context.Context, f *tables.File, d *dataFile) error {
	deleted, err := w.deleted(ctx, w.snapshot, f)
	if err != nil {
		return err
	}
	ratio := d.file.CompressionRatio()
	wanted, ahead := int64(float64(w.q.Bytes)/ratio), int64(float64(w.window)/ratio)
	// When the cache cannot hold a response for each consumer, none reads ahead, and responses end with a block.
	crowded := w.filter == nil && w.crowded
	if crowded {
		wanted, ahead = wanted*2/5, 0
	}
	i := sort.Search(len(d.blocks), func(i int) bool { return d.blocks[i].Most >= w.next })
	for passed := int64(0); i < len(d.blocks) && d.blocks[i].Least < w.q.End; i++ {
		if !w.filter.wantsBlock(&d.blocks[i]) {
			continue
		}
		err := w.withBlock(ctx, d, i, wanted, func(p *block) {
			sequential := w.filter == nil && (w.q.Ahead || w.advanced) // point lookups do not read ahead
			if sequential && w.readAhead(d, i+1, ahead) {
				w.prefetchNextFile(f)
			}
			for k := firstRowFrom(p, w.next); k < p.Len() && !w.done; k++ {
				w.emit(p, k, deleted)
			}
		})
		if err != nil || w.done {
			return err
		}
		w.blockCache.markSpent(blockKey{d.location, i})
		passed += d.blocks[i].Bytes
		if crowded && w.sent && passed >= wanted {
			w.done = true
			return nil
		}
	}
	return nil
}

// prefetchNextFile starts loading the file that follows f.
func (w *scan) prefetchNextFile(f *tables.File) {
	list := w.snapshot.from(f.Partition, f.Last+1)
	if len(list) == 0 || list[0].first >= w.q.End || w.blockCache.has(blockKey{list[0].files[0].Location, 0}) {
		return
	}
	location := list[0].files[0].Location
	w.mu.Lock()
	started := w.lastPrefetched == location
	w.lastPrefetched = location
	w.mu.Unlock()
	if !started {
		q := partition.RemoteRead{From: list[0].first, End: w.q.End, Bytes: int(w.window / 2), Epochs: w.q.Epochs}
		w.prefetch(w.ref, q)
	}
}

// emit sends one row to the sink. It skips duplicates, because clients require strictly increasing offsets.
func (w *scan) emit(p *block, k int, deleted *datafile.Positions) {
	offset := p.Offsets[k]
	if offset < w.next {
		return
	}
	if offset >= w.q.End {
		w.next, w.done = w.q.End, true
		return
	}
	if deleted == nil || !deleted.Has(p.Position(k)) {
		p.Record(k, &w.rec)
		if !w.sink(&w.rec, p.AppendMs[k]) {
			w.next, w.done = offset, true
			return
		}
		w.sent = true
	}
	w.next, w.advanced = offset+1, true
}

// firstRowFrom returns the first row of a block at or after an offset.
func firstRowFrom(p *block, offset int64) int {
	k, _ := slices.BinarySearch(p.Offsets, offset)
	return k
}

// pendingBlock is a block that merge has not loaded yet.
type pendingBlock struct {
	d       *dataFile
	deleted *datafile.Positions
	index   int
	least   int64
}

// openBlock is a block that is being merged.
type openBlock struct {
	e       *blockEntry
	p       *block
	deleted *datafile.Positions
	row     int
}

// merge sends the records of overlapping or unsorted files to the sink, in offset order.
func (w *scan) merge(ctx context.Context, c *cluster) error {
	left, err := w.pendingBlocks(ctx, c)
	if err != nil {
		return err
	}
	var open []openBlock
	defer func() {
		for i := range open {
			w.blockCache.release(open[i].e)
		}
	}()
	for !w.done {
		least := w.nextOpenBlock(&open)
		if len(left) > 0 && (least < 0 || left[0].least <= open[least].offset()) {
			s := left[0]
			left = left[1:]
			e := w.acquireBlock(s.d, s.index, 0)
			p, err := awaitLoad(ctx, e)
			if err != nil {
				w.blockCache.release(e)
				return fileError(s.d.location, err)
			}
			open = append(open, openBlock{e, p, s.deleted, firstRowFrom(p, w.next)})
			continue
		}
		if least < 0 {
			return nil
		}
		w.emit(open[least].p, open[least].row, open[least].deleted)
	}
	return nil
}

func (h *openBlock) offset() int64 { return h.p.Offsets[h.row] }

// nextOpenBlock returns the index of the open block with the lowest next offset, or -1. It skips duplicate records and
// closes exhausted blocks.
func (w *scan) nextOpenBlock(open *[]openBlock) int {
	least := -1
	for i := 0; i < len(*open); {
		h := &(*open)[i]
		for h.row < h.p.Len() && h.offset() < w.next {
			h.row++
		}
		if h.row == h.p.Len() {
			w.blockCache.release(h.e)
			*open = slices.Delete(*open, i, i+1)
			continue
		}
		if least < 0 || h.offset() < (*open)[least].offset() {
			least = i
		}
		i++
	}
	return least
}

// pendingBlocks lists the blocks of a cluster that may hold wanted records, sorted by lowest offset.
func (w *scan) pendingBlocks(ctx context.Context, c *cluster) (list []pendingBlock, err error) {
	for i := range c.files {
		f := &c.files[i]
		if f.Last < w.next || f.First >= w.q.End || !w.filter.wantsFile(f) {
			continue
		}
		d, err := w.open(ctx, f)
		if err != nil {
			return nil, err
		}
		deleted, err := w.deleted(ctx, w.snapshot, f)
		if err != nil {
			return nil, err
		}
		for k := range d.blocks {
			s := &d.blocks[k]
			least := s.Least
			if least == math.MinInt64 {
				least = f.First
			}
			if s.Most >= w.next && least < w.q.End && w.filter.wantsBlock(s) {
				list = append(list, pendingBlock{d, deleted, k, least})
			}
		}
	}
	slices.SortFunc(list, func(a, b pendingBlock) int { return cmp.Compare(a.least, b.least) })
	return list, nil
}
