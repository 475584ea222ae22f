package datafile

// entryBytes is what each cell of a list's or a map's entry adds to the size of a page, besides its bytes.
const entryBytes = 4

// The dictionaries of a row group share its size as their memory, within these limits for each.
const minDictionaryBytes, maxDictionaryBytes = 16 << 10, 2 << 20

// chooseEncodings says which typed columns get dictionaries and the bounds of text.
func (w *Writer) chooseEncodings() {
	for _, n := range w.leaves {
		column := w.columns[n.leaf]
		column.BoundsText = n.Kind == String && n.bounded

		// Engines filter by a dictionary as by bounds, which Trino cannot do for a float that was promoted to double.
		switch n.physical {
		case kindInt32, kindInt64, kindDouble, kindBytes:
			share := w.options.RowGroupBytes / len(w.leaves)
			column.DictionaryBytes = min(max(share, minDictionaryBytes), maxDictionaryBytes)
		}
	}
}

// addTextBounds completes the summary of a closed file. Taking the bounds from dictionaries saves a comparison per row.
func (w *Writer) addTextBounds() {
	for _, n := range w.leaves {
		least, most := w.columns[n.leaf].TextBounds()
		if least != nil {
			w.summary.TypedBounds[n.bounds].addBytes(String, least)
			w.summary.TypedBounds[n.bounds].addBytes(String, most)
		}
	}
}

// cells buffers a row's typed cells.
func (w *Writer) cells(cells []Cell) {
	for i := range w.typed {
		n := &w.typed[i]
		switch {
		case i >= len(cells):
			w.null(n, 0)
		case n.Kind == String && cells[i].Valid: // the most common cell, without the calls of the others
			text := cells[i].Bytes
			w.columns[n.leaf].Bytes(0, text)
			w.page += len(text)
		default:
			w.cell(n, &cells[i], 0)
		}
	}
	w.page += len(w.columns) - fixedLeaves // null cells take memory too
}

// cell buffers a value in the node's leaves. repetition is the level of the first value in each of them.
func (w *Writer) cell(n *node, c *Cell, repetition byte) {
	switch {
	case !c.Valid:
		w.null(n, repetition)
	case !n.Kind.Nested():
		if n.bounded && n.Kind != String { // see addTextBounds
			w.summary.TypedBounds[n.bounds].add(n.Kind, c)
		}
		w.primitive(n, c, repetition)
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
		w.columns[leaf].Null(repetition, definition)
	}
}

// primitive buffers a cell that is not null.
func (w *Writer) primitive(n *node, c *Cell, repetition byte) {
	column := w.columns[n.leaf]
	switch n.physical {
	case kindBool:
		column.Bool(repetition, c.Int != 0)
	case kindInt32:
		column.Int32(repetition, int32(c.Int))
	case kindInt64:
		column.Int64(repetition, c.Int)
	case kindFloat:
		column.Float(repetition, float32(c.Float))
	case kindDouble:
		column.Double(repetition, c.Float)
	case kindBytes:
		column.Bytes(repetition, c.Bytes)
		w.page += len(c.Bytes)
	case kindFixed:
		value := c.Bytes
		if n.Kind == Decimal {
			unscaled := c.Unscaled()
			value = unscaled[len(unscaled)-decimalBytes[n.Precision]:]
		}
		column.Fixed(repetition, value)
		w.page += len(value)
	}
}
