package datafile

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// OpenTyped is like Open, but rows are read with the cells of the given typed columns, in that order. A column that the
// file lacks is null in all rows.
func OpenTyped(ctx context.Context, src Source, size int64, typed []Column) (*File, error) {
	specs, l := slices.Clone(dataColumns), layOut(typed)
	for _, n := range l.leaves {
		specs = append(specs, columnSpec{id: int64(n.ID), kind: n.stored(), optional: true, typed: n})
	}
	f, err := openFile(ctx, src, size, specs)
	if err != nil {
		return nil, fmt.Errorf("open data file: %w", err)
	}
	for _, g := range f.groups {
		g.typed = l
	}
	return f, nil
}

// largestShare returns the largest column's share of the requested columns' bytes.
func (g *group) largestShare() float64 {
	all := int64(0)
	for _, k := range g.chunks {
		if k != nil {
			all += k.end - k.start
		}
	}
	return float64(g.largest.end-g.largest.start) / float64(all)
}

// beginTyped opens the typed columns.
func (r *rows) beginTyped(g *group, parts []part) error {
	chunks := g.chunks[fixedLeaves:]
	r.typed = slices.Grow(r.typed[:0], len(chunks))[:len(chunks)]
	r.layout = g.typed
	if r.layout != nil {
		r.cells = slices.Grow(r.cells[:0], len(r.layout.roots))[:len(r.layout.roots)]
	}
	for i, k := range chunks {
		if err := r.typed[i].begin(k, parts, r.at, r.to); err != nil {
			return fmt.Errorf("typed column %d: %w", i, err)
		}
	}
	return nil
}

// readTyped reads one row's typed cells.
func (r *rows) readTyped() error {
	if len(r.typed) == 0 {
		return nil
	}
	clear(r.cells)
	r.nested = 0
	for i, n := range r.layout.leaves {
		c := &r.typed[i]
		err := c.ready()
		switch {
		case err != nil || c.absent:
		case n.parent == nil:
			r.cells[n.index] = c.cell(n.Kind)
		default:
			err = r.readNested(c, n)
		}
		if err != nil {
			return fmt.Errorf("typed column %d: %w", i, err)
		}
	}
	r.row.Cells = r.cells
	return nil
}

// readNested adds a row's values of one leaf to its cells.
func (r *rows) readNested(c *column, n *node) error {
	var entries [maxDepth + 1]int // the current entry of each enclosing list or map, by repetition level
	for more := true; more; {
		if n.repetition > 0 && c.repeats[c.at] > 0 {
			entries[c.repeats[c.at]]++
			clear(entries[c.repeats[c.at]+1:])
		}
		slot := r.slot(n, c.levels[c.at], entries[:])
		value := c.cell(n.Kind) // this advances the column, so it is read without a slot too
		if slot != nil {
			*slot = value.clone() // the row may continue in another page
		}
		if r.nested > 2*MaxCells {
			return fmt.Errorf("%w: a row has too many nested values", ErrCorrupt)
		}
		if n.repetition == 0 {
			break
		}
		var err error
		more, err = c.rowContinues()
		if err != nil {
			return err
		}
	}
	return nil
}

// slot returns a node's cell, and creates the cells around it. It returns nil if the definition level says that one of
// them is null or empty.
func (r *rows) slot(n *node, definition byte, entries []int) *Cell {
	p := n.parent
	if p == nil {
		return &r.cells[n.index]
	}
	parent := r.slot(p, definition, entries)
	if parent == nil || definition < p.definition {
		return nil
	}
	parent.Valid = true
	first := 0
	if p.Kind != Struct {
		if definition == p.definition {
			return nil
		}
		first = entries[n.repetition] * len(p.Fields)
	}
	if missing := first + len(p.Fields) - len(parent.Items); missing > 0 {
		parent.Items, r.nested = append(parent.Items, make([]Cell, missing)...), r.nested+missing
	}
	return &parent.Items[first+n.index]
}

// cell reads the next value of a typed column.
func (c *column) cell(k Kind) Cell {
	if c.leaf.kind == kindBytes || c.leaf.kind == kindFixed {
		b := c.bytes()
		if k != Decimal || b == nil {
			return Cell{Valid: b != nil, Bytes: b}
		}
		var number Cell
		number.Valid = number.SetUnscaled(b)
		return number
	}
	c.at++
	if c.leaf.maxDef > 0 && c.levels[c.at-1] != c.leaf.maxDef {
		return Cell{}
	}
	v := c.numbers[c.taken]
	c.taken++
	switch {
	case c.leaf.kind == kindFloat:
		return Cell{Valid: true, Float: float64(math.Float32frombits(uint32(v)))}
	case c.leaf.kind == kindDouble:
		return Cell{Valid: true, Float: math.Float64frombits(uint64(v))}
	case k == Decimal:
		return Cell{Valid: true, Int: v, High: v >> 63}
	}
	return Cell{Valid: true, Int: v}
}

// readBools decodes n booleans, in PLAIN encoding or in length-prefixed RLE.
func readBools(dst []int64, encoding int64, data []byte, n int) ([]int64, error) {
	switch encoding {
	case encodingPlain:
		if len(data) < (n+7)/8 {
			return dst, errEncoding
		}
		for i := range n {
			dst = append(dst, int64(data[i/8]>>(i%8)&1))
		}
		return dst, nil
	case encodingRLE:
		if n == 0 {
			return dst, nil
		}
		if len(data) < 4 || int64(binary.LittleEndian.Uint32(data)) > int64(len(data)-4) {
			return dst, errEncoding
		}
		runs, err := hybrid([]byte(nil), data[4:4+binary.LittleEndian.Uint32(data)], 1, n)
		for _, b := range runs {
			if b > 1 {
				return dst, errEncoding
			}
			dst = append(dst, int64(b))
		}
		return dst, err
	}
	return dst, fmt.Errorf("not supported")
}

// Same reports whether two values of the column are equal. As in SQL, 0 equals -0. Unlike in SQL, null equals null and
// NaN equals NaN.
func (c *Column) Same(a, b *Cell) bool {
	switch {
	case a.Valid != b.Valid && c.Kind == List && c.Fields[0].Kind == Struct:
		// PyIceberg reads a null list of structs as an empty one, and so rewrites it when it deletes another row.
		if a.Valid {
			return len(a.Items) == 0
		}
		return len(b.Items) == 0
	case !a.Valid || !b.Valid:
		return a.Valid == b.Valid
	case !c.Kind.Nested():
		return compare(c.Kind, a, b) == 0
	case len(a.Items) != len(b.Items):
		return false
	}
	for i := range a.Items {
		if !c.Fields[i%len(c.Fields)].Same(&a.Items[i], &b.Items[i]) {
			return false
		}
	}
	return true
}
