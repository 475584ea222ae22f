package datafile

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
)

// Source reads one data file's bytes. It is safe for concurrent use.
type Source interface {
	// ReadRange fills all of p with the bytes starting at off, or fails.
	ReadRange(ctx context.Context, p []byte, off int64) error
}

// ErrCorrupt means that a data file is damaged or does not have the schema of a topic's table.
var ErrCorrupt = errors.New("corrupt data file")

// File is the index of a data file, read from its footer: the location of each page of each column. It holds no record
// data, and is safe for concurrent use.
type File struct {
	size   int64
	rows   int64
	groups []*group

	appendTimeRows appendTimeRows

	falseIndex bool // see FalsePageIndex

	// korvet's own files are sorted by offset. Other files are scanned once to find their order.
	orderMu  sync.Mutex
	ordered  bool
	runs     []sortedRun // nil if the whole file is one run
	unsorted bool        // its runs of rising offsets overlap, or are too many
}

type group struct {
	first   int64 // position of its first row in the file
	rows    int64
	chunks  []*chunk // one per requested column; nil if the file lacks it
	typed   *layout  // of the chunks after the fixed ones; nil if there are none
	largest *chunk   // determines the stretches, which end at its page boundaries

	appendTimeRows appendTimeRows // of the whole file

	findMu sync.Mutex
	found  bool // the pages of all chunks are known
}

// chunk is one column of a row group.
type chunk struct {
	leaf         leaf
	codec        int64
	start, end   int64
	uncompressed int64 // bytes, as the footer claims
	dictionary   int64 // the end of the dictionary page, or start if there is none
	pages        []page
	least, most  int64 // the chunk's bounds; only for int64 columns
	bounded      bool
}

// page locates a page in the file and in its row group.
type page struct {
	row         int64 // the first row, relative to the row group
	start, end  int64 // byte positions in the file
	least, most int64 // the bounds of its values, if known
}

var unbounded = page{least: math.MinInt64, most: math.MaxInt64}

const (
	minTail = 64 << 10
	maxTail = 4 << 20
	// The footer and page indexes are expected to take the file's size / tailDivisor.
	tailDivisor = 40
	// maxFooter limits the memory allocated for a footer or page indexes from their unverified sizes.
	maxFooter = 64 << 20
)

// Open reads a file's footer and page indexes. For korvet's own files, that takes one request.
func Open(ctx context.Context, src Source, size int64) (*File, error) {
	f, err := openFile(ctx, src, size, dataColumns)
	if err != nil {
		return nil, fmt.Errorf("open data file: %w", err)
	}
	return f, nil
}

func openFile(ctx context.Context, src Source, size int64, specs []columnSpec) (*File, error) {
	tail, meta, err := readTail(ctx, src, size)
	if err != nil {
		return nil, err
	}
	f := &File{size: size, rows: meta.rows, ordered: meta.byKorvet()}
	f.falseIndex = f.ordered && meta.hasBinaryIndex()
	if err := f.readGroups(meta, specs); err != nil {
		return nil, err
	}
	return f, f.readIndexes(ctx, src, meta, tail)
}

// readTail reads the end of the file and decodes the footer.
func readTail(ctx context.Context, src Source, size int64) (tail part, meta *footer, err error) {
	if size < 12 {
		return tail, nil, fmt.Errorf("%w: %d bytes", ErrCorrupt, size)
	}
	n := min(size, max(minTail, min(size/tailDivisor, maxTail)))
	tail = part{off: size - n, data: make([]byte, n)}
	if err := src.ReadRange(ctx, tail.data, tail.off); err != nil {
		return tail, nil, fmt.Errorf("read file tail: %w", err)
	}
	if magic := tail.data[n-4:]; string(magic) != "PAR1" {
		return tail, nil, fmt.Errorf("%w: the file ends with %q, not with PAR1", ErrCorrupt, magic)
	}
	length := int64(binary.LittleEndian.Uint32(tail.data[n-8:]))
	if length > size-12 || length > maxFooter {
		return tail, nil, fmt.Errorf("%w: a footer of %d bytes", ErrCorrupt, length)
	}
	b, err := tail.bytes(ctx, src, area{size - 8 - length, length})
	if err != nil {
		return tail, nil, fmt.Errorf("read footer: %w", err)
	}
	meta, err = readFooter(b)
	return tail, meta, err
}

// bytes returns an area of the file, from the part if that holds it, and otherwise from src.
func (p *part) bytes(ctx context.Context, src Source, a area) ([]byte, error) {
	if a.off >= p.off {
		return p.data[a.off-p.off : a.off-p.off+a.size], nil
	}
	b := make([]byte, a.size)
	return b, src.ReadRange(ctx, b, a.off)
}

// Rows returns the file's number of rows.
func (f *File) Rows() int64 { return f.rows }

// Weight returns the approximate size of the file's index in memory, in bytes.
func (f *File) Weight() int64 {
	f.orderMu.Lock()
	weight := 128 + 32*int64(cap(f.runs)) + 16*int64(cap(f.appendTimeRows))
	f.orderMu.Unlock()
	for _, g := range f.groups {
		weight += 128
		g.findMu.Lock()
		for _, k := range g.chunks {
			if k != nil {
				weight += 128 + 40*int64(cap(k.pages))
			}
		}
		g.findMu.Unlock()
	}
	return weight
}

// readGroups locates the requested columns in each row group.
func (f *File) readGroups(meta *footer, specs []columnSpec) error {
	found, err := findLeaves(meta.schema, specs)
	if err != nil {
		return err
	}
	f.appendTimeRows, err = meta.appendTimeRows()
	if err != nil {
		return err
	}

	first := int64(0)
	for i, rg := range meta.groups {
		if rg.rows < 0 || rg.rows > f.rows-first {
			return fmt.Errorf("%w: row group %d of %d rows", ErrCorrupt, i, rg.rows)
		}
		if rg.rows == 0 {
			continue
		}
		g := &group{first: first, rows: rg.rows, chunks: make([]*chunk, len(specs)), appendTimeRows: f.appendTimeRows}
		for w, leaf := range found {
			if leaf.column < 0 {
				continue
			}
			g.chunks[w], err = f.chunk(&rg, leaf)
			if err != nil {
				return fmt.Errorf("row group %d, column %d: %w", i, leaf.column, err)
			}
			if k := g.chunks[w]; g.largest == nil || k.end-k.start > g.largest.end-g.largest.start {
				g.largest = k
			}
		}
		g.pairHeaders(specs)
		f.groups = append(f.groups, g)
		first += g.rows
	}
	if first != f.rows {
		return fmt.Errorf("%w: %d rows in its row groups, %d in its footer", ErrCorrupt, first, f.rows)
	}
	return nil
}

// pairHeaders treats both header columns as absent if either is.
func (g *group) pairHeaders(specs []columnSpec) {
	if len(specs) >= fixedLeaves && (g.chunks[headerKeyColumn] == nil || g.chunks[headerValueColumn] == nil) {
		g.chunks[headerKeyColumn], g.chunks[headerValueColumn] = nil, nil
	}
}

// chunk validates a column chunk's metadata and its position in the file.
func (f *File) chunk(rg *rowGroup, l leaf) (*chunk, error) {
	if l.column >= len(rg.chunks) {
		return nil, fmt.Errorf("%w: the row group has only %d columns", ErrCorrupt, len(rg.chunks))
	}
	m := &rg.chunks[l.column]
	k := &chunk{
		leaf: l, codec: m.codec, uncompressed: m.uncompressed, start: m.data, least: math.MinInt64, most: math.MaxInt64,
	}
	if m.dictionary > 0 {
		k.start = min(k.start, m.dictionary)
	}
	switch {
	case m.encrypted || m.elsewhere || !m.read:
		return nil, fmt.Errorf("%w: encrypted, or in another file", ErrCorrupt)
	case m.kind != l.kind:
		return nil, fmt.Errorf("%w: type %d, not %d", ErrCorrupt, m.kind, l.kind)
	case k.start < 4 || m.stored <= 0 || k.start > f.size || m.stored > f.size-k.start:
		return nil, fmt.Errorf("%w: %d bytes at %d of %d", ErrCorrupt, m.stored, k.start, f.size)
	}
	k.end, k.dictionary = k.start+m.stored, k.start
	if l.kind == kindInt64 && len(m.least) == 8 && len(m.most) == 8 {
		k.least = int64(binary.LittleEndian.Uint64(m.least))
		k.most = int64(binary.LittleEndian.Uint64(m.most))
		k.bounded = true
	}
	return k, nil
}

// readIndexes reads the page indexes. A row group without one is scanned when it is first needed.
func (f *File) readIndexes(ctx context.Context, src Source, meta *footer, tail part) error {
	from, to := tail.off, int64(0)
	each := func(do func(k *chunk, m *chunkMeta, rows int64) error) error {
		g := 0
		for i := range meta.groups {
			if meta.groups[i].rows == 0 {
				continue
			}
			for _, k := range f.groups[g].chunks {
				if k == nil {
					continue
				}
				if err := do(k, &meta.groups[i].chunks[k.leaf.column], meta.groups[i].rows); err != nil {
					return fmt.Errorf("row group %d, column %d: %w", i, k.leaf.column, err)
				}
			}
			g++
		}
		return nil
	}
	if err := each(func(_ *chunk, m *chunkMeta, _ int64) error {
		for _, a := range []area{m.offsetIndex, m.columnIndex} {
			if a.off < 0 || a.size < 0 || a.size > f.size || a.off > f.size-a.size {
				return fmt.Errorf("%w: page index of %d bytes at %d of %d", ErrCorrupt, a.size, a.off, f.size)
			}
			if a.off > 0 && a.size > 0 {
				from, to = min(from, a.off), max(to, a.off+a.size)
			}
		}
		return nil
	}); err != nil {
		return err
	}
	if max(to, tail.off)-from > maxFooter {
		return nil // the indexes are far from the footer: scan instead
	}
	if from < tail.off { // read the part of the indexes before the tail
		more := make([]byte, tail.off-from)
		if err := src.ReadRange(ctx, more, from); err != nil {
			return fmt.Errorf("read page index: %w", err)
		}
		tail = part{off: from, data: append(more, tail.data...)}
	}
	if err := each(func(k *chunk, m *chunkMeta, rows int64) error { return k.index(m, rows, &tail) }); err != nil {
		return err
	}
	for _, g := range f.groups {
		g.found = !slices.ContainsFunc(g.chunks, func(k *chunk) bool { return k != nil && k.pages == nil })
	}
	return nil
}

// index reads a chunk's page locations and validates them.
func (k *chunk) index(m *chunkMeta, rows int64, tail *part) (err error) {
	if m.offsetIndex.off == 0 || m.offsetIndex.size == 0 {
		return nil
	}
	at := func(a area) []byte { return tail.data[a.off-tail.off : a.off-tail.off+a.size] }
	pages, err := readOffsetIndex(at(m.offsetIndex))
	if err != nil || len(pages) == 0 {
		return err
	}
	end, row := k.start, int64(-1)
	for i, p := range pages {
		bytesInOrder := end <= p.start && p.start < p.end && p.end <= k.end
		rowsInOrder := row < p.row && p.row < rows
		skipsFirstRows := i == 0 && p.row != 0
		if !bytesInOrder || !rowsInOrder || skipsFirstRows {
			return fmt.Errorf("%w: page %d is out of place", ErrCorrupt, i)
		}
		end, row = p.end, p.row
	}
	k.pages, k.dictionary = pages, pages[0].start
	if k.leaf.kind == kindInt64 && m.columnIndex.off > 0 && m.columnIndex.size > 0 {
		return readColumnIndex(at(m.columnIndex), k.pages)
	}
	return nil
}

// part is a range of the file that was read.
type part struct {
	off  int64
	data []byte
}
