package datafile

import "github.com/parquet-go/parquet-go"

// entryBytes is what each cell of a list's or a map's entry adds to the size of a page, besides its bytes.
const entryBytes = 4

// cells buffers a row's typed cells.
func (w *Writer) cells(cells []Cell) {
	for i := range w.typed {
		n := &w.typed[i]
		if i < len(cells) {
			w.cell(n, &cells[i], 0)
		} else {
			w.null(n, 0)
		}
	}
	w.page += len(w.values) - fixedLeaves // null cells take memory too
}

// cell buffers a value in the node's leaves. repetition is the level of the first value in each of them.
func (w *Writer) cell(n *node, c *Cell, repetition byte) {
	switch {
	case !c.Valid:
		w.null(n, repetition)
	case !n.Kind.Nested():
		if n.measured {
			w.summary.TypedBounds[n.bounds].add(n.Column, c)
		}
		w.put(n.leaf, leveled(w.primitive(n.Column, c), int(repetition), int(n.definition)))
	case n.Kind == Struct:
		for i := range n.children {
			w.cell(&n.children[i], &c.Items[i], repetition)
		}
	case len(c.Items) == 0:
		w.absent(n, repetition, n.definition)
	default:
		for items := c.Items; len(items) > 0; items, repetition = items[len(n.children):], n.repetition+1 {
			for i := range n.children {
				w.cell(&n.children[i], &items[i], repetition)
			}
			w.page += entryBytes * (n.endLeaf - n.leaf)
		}
	}
}

func (w *Writer) null(n *node, repetition byte) {
	for i := n.bounds; i < n.endBounds; i++ {
		w.summary.TypedBounds[i].Nulls++
	}
	w.absent(n, repetition, n.definition-1)
}

// absent buffers only levels in the node's leaves.
func (w *Writer) absent(n *node, repetition, definition byte) {
	for leaf := n.leaf; leaf < n.endLeaf; leaf++ {
		w.put(leaf, leveled(parquet.Value{}, int(repetition), int(definition)))
	}
}

// primitive converts a cell that is not null.
func (w *Writer) primitive(column *Column, c *Cell) parquet.Value {
	switch column.stored() {
	case kindBool:
		return parquet.BooleanValue(c.Int != 0)
	case kindInt32:
		return parquet.Int32Value(int32(c.Int))
	case kindInt64:
		return parquet.Int64Value(c.Int)
	case kindFloat:
		return parquet.FloatValue(float32(c.Float))
	case kindDouble:
		return parquet.DoubleValue(c.Float)
	case kindBytes:
		return parquet.ByteArrayValue(w.copy(c.Bytes))
	}
	if column.Kind == UUID {
		return parquet.FixedLenByteArrayValue(w.copy(c.Bytes))
	}
	unscaled := c.Unscaled()
	return parquet.FixedLenByteArrayValue(w.copy(unscaled[len(unscaled)-decimalBytes[column.Precision]:]))
}
