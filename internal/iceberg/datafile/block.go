package datafile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/record"
)

// Block is a decoded Stretch. It stores rows by column, as pages do, so that a decompressed page need not be copied
// again. Only Sort modifies it. Its columns contain no pointers, so the garbage collector does not scan them.
type Block struct {
	Offsets, Timestamps, AppendMs []int64 // times in ms
	first                         int64   // position of the first row in the file
	positions                     []int64 // of each row; nil if they are consecutive from first
	keys, values, headers         cells
	appendTimeRows                appendTimeRows // of the whole file
}

// cells holds the values of a binary column.
type cells struct {
	data   []byte
	places []valueRange // in data; nil if all values are null
	memory []byte       // the whole buffer that data is part of
}

// null is the range that stands for a null value.
var null = valueRange{from: 1}

// at returns the value of row k, or nil if it is null.
func (c *cells) at(k int) []byte {
	if c.places == nil || c.places[k] == null {
		return nil
	}
	p := c.places[k]
	return c.data[p.from:p.to:p.to]
}

// blockPool recycles blocks, because touching fresh memory takes as long as decoding.
var blockPool = sync.Pool{New: func() any { return new(Block) }}

// Free recycles the block's memory. The block must not be used afterwards.
func (b *Block) Free() {
	if b.positions == nil { // a window's block is too large to reuse for a stretch
		blockPool.Put(b)
	}
}

// Len returns the number of rows.
func (b *Block) Len() int { return len(b.Offsets) }

// Position returns the position of row k in the file.
func (b *Block) Position(k int) int64 {
	if b.positions != nil {
		return b.positions[k]
	}
	return b.first + int64(k)
}

// Record fills r with row k. The caller must not modify the bytes that r refers to.
func (b *Block) Record(k int, r *record.Record) {
	r.Offset, r.Timestamp = b.Offsets[k], b.Timestamps[k]
	r.LogAppendTime = b.appendTimeRows.has(b.Position(k))
	r.Key = b.keys.at(k)
	r.Value = b.values.at(k)
	r.Headers = b.headers.at(k)
}

// Weight returns the block's approximate size in memory, in bytes.
func (b *Block) Weight() int64 {
	weight := int64(256 + 8*(cap(b.Offsets)+cap(b.Timestamps)+cap(b.AppendMs)+cap(b.positions)))
	for _, c := range []*cells{&b.keys, &b.values, &b.headers} {
		weight += int64(cap(c.memory) + 8*cap(c.places))
	}
	return weight
}

// Sort orders the rows by offset, which an engine's file may not do.
func (b *Block) Sort() {
	if slices.IsSorted(b.Offsets) {
		return
	}
	order := make([]int, b.Len())
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(b.Offsets[i], b.Offsets[j]) })
	for i := len(b.positions); i < b.Len(); i++ { // a window has them already
		b.positions = append(b.positions, b.first+int64(i))
	}
	for _, numbers := range []*[]int64{&b.Offsets, &b.Timestamps, &b.AppendMs, &b.positions} {
		*numbers = inOrder(*numbers, order)
	}
	for _, c := range []*cells{&b.keys, &b.values, &b.headers} {
		if c.places != nil {
			c.places = inOrder(c.places, order)
		}
	}
}

func inOrder[T any](list []T, order []int) []T {
	sorted := make([]T, len(list))
	for i, k := range order {
		sorted[i] = list[k]
	}
	return sorted
}

// These limit what a block preallocates from a file's unverified counts.
const (
	maxPreallocRows  = 16 << 10
	maxPreallocBytes = 4 << 20
)

// block decodes the next n rows.
func (r *rows) block(first int64, n int) (*Block, error) {
	b := blockPool.Get().(*Block)
	b.first, b.positions = first, nil
	b.appendTimeRows = r.group.appendTimeRows
	for i, numbers := range []*[]int64{&b.Offsets, &b.Timestamps, &b.AppendMs} {
		if err := r.columns[offsetColumn+i].takeNumbers(numbers, n); err != nil {
			return nil, fmt.Errorf("column %d: %w", offsetColumn+i, err)
		}
	}
	for _, times := range [][]int64{b.Timestamps, b.AppendMs} {
		for i, us := range times {
			times[i] = Millis(us)
		}
	}
	for i, values := range []*cells{&b.keys, &b.values} {
		if err := r.columns[keyColumn+i].takeCells(values, n); err != nil {
			return nil, fmt.Errorf("column %d: %w", keyColumn+i, err)
		}
	}
	if err := r.takeHeaders(&b.headers, n); err != nil {
		return nil, err
	}
	r.at += int64(n)
	return b, nil
}

// reuse returns an empty slice with capacity for n elements. It reuses used unless that is too small or much too large.
func reuse[T any](used []T, n int) []T {
	if cap(used) < n || cap(used) > 2*n {
		return make([]T, 0, n+n/16)
	}
	return used[:0]
}

// takeNumbers reads the next n numbers into dst.
func (c *column) takeNumbers(dst *[]int64, n int) error {
	*dst = reuse(*dst, min(n, maxPreallocRows))
	for n > 0 {
		if err := c.ready(); err != nil {
			return err
		}
		k := min(n, c.count-c.at)
		*dst = append(*dst, c.numbers[c.at:c.at+k]...)
		c.at += k
		n -= k
	}
	return nil
}

// takeCells reads the next n binary values.
func (c *column) takeCells(to *cells, n int) error {
	places, used := to.places, to.memory
	present := 0
	*to = cells{}
	if c.absent {
		return nil
	}
	places = reuse(places, min(n, maxPreallocRows))
	if c.raw == nil {
		c.raw = used
	}
	for left := n; left > 0; {
		if err := c.ready(); err != nil {
			return err
		}
		k := min(left, c.count-c.at)
		levels := c.levels[:0]
		values := c.places[c.taken:min(c.taken+k, len(c.places))]
		if c.leaf.maxDef > 0 {
			levels = c.levels[c.at : c.at+k]
			values = c.places[c.taken : c.taken+bytes.Count(levels, []byte{c.leaf.maxDef})]
		}
		all := int(float64(len(c.data)) * float64(n) / float64(c.count))
		if err := c.moveData(to, values, k == c.count, all); err != nil {
			return err
		}
		present += len(values)
		c.at += k
		c.taken += len(values)
		left -= k
		for len(levels) > len(values) { // with nulls
			if level := levels[0]; level == c.leaf.maxDef {
				places, values = append(places, values[0]), values[1:]
			} else {
				places = append(places, null)
			}
			levels = levels[1:]
		}
		places = append(places, values...)
	}
	if to.data == nil {
		to.data = []byte{} // empty values are not null
	}
	if to.memory == nil || cap(to.data) > cap(to.memory) {
		to.memory = to.data
	}
	if present > 0 {
		to.places = places
	}
	return nil
}

// moveData adds the bytes of a page's values to the cells, and rebases the values' ranges accordingly. If the first
// page is taken whole, its buffer is handed over without a copy. all estimates the cells' final size in bytes.
func (c *column) moveData(to *cells, values []valueRange, whole bool, all int) error {
	if len(values) == 0 {
		return nil
	}
	if whole && to.data == nil && c.movable != nil && cap(*c.movable) <= 2*len(c.data) {
		to.data = c.data[:len(c.data):len(c.data)]
		to.memory, *c.movable = *c.movable, nil
		return nil
	}
	if to.data == nil {
		to.data = make([]byte, 0, min(all+all/8, maxPreallocBytes))
	}
	if c.scattered && totalLength(values) <= len(c.data) {
		for i, p := range values {
			at := len(to.data)
			if at+int(p.to-p.from) > math.MaxUint32 {
				return errLong
			}
			to.data = append(to.data, c.data[p.from:p.to]...)
			values[i] = valueRange{uint32(at), uint32(len(to.data))}
		}
		return nil
	}
	from, end := values[0].from, values[len(values)-1].to
	if c.scattered { // repeated values share one copy of the dictionary
		from, end = 0, uint32(len(c.data))
	}
	at := len(to.data)
	if at+int(end-from) > math.MaxUint32 {
		return errLong
	}
	to.data = append(to.data, c.data[from:end]...)
	for i, p := range values {
		values[i] = valueRange{p.from - from + uint32(at), p.to - from + uint32(at)}
	}
	return nil
}

// totalLength returns the total length of the values.
func totalLength(places []valueRange) (n int) {
	for _, p := range places {
		if p != null {
			n += int(p.to - p.from)
		}
	}
	return n
}

var errLong = fmt.Errorf("%w: more than 4 GiB at once", ErrCorrupt)

// takeHeaders reads the header sections of the next n rows.
func (r *rows) takeHeaders(to *cells, n int) error {
	*to = cells{}
	k, v := &r.columns[headerKeyColumn], &r.columns[headerValueColumn]
	if k.absent {
		return nil
	}
	for done := 0; done < n; {
		if err := errors.Join(k.ready(), v.ready()); err != nil {
			return fmt.Errorf("headers: %w", err)
		}
		if k.empty && v.empty {
			none := min(n-done, k.count-k.at, v.count-v.at)
			k.at += none
			v.at += none
			done += none
			continue
		}
		if err := r.readHeaders(); err != nil {
			return err
		}
		if r.row.Headers != nil {
			if to.places == nil {
				to.places = make([]valueRange, 0, min(n, maxPreallocRows))
			}
			for len(to.places) < done {
				to.places = append(to.places, null)
			}
			at := len(to.data)
			to.data = append(to.data, r.row.Headers...)
			if len(to.data) > math.MaxUint32 {
				return errLong
			}
			to.places = append(to.places, valueRange{uint32(at), uint32(len(to.data))})
		}
		done++
	}
	for to.places != nil && len(to.places) < n {
		to.places = append(to.places, null)
	}
	to.memory = to.data
	return nil
}
