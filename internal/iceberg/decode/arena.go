package decode

import "github.com/korvet-io/korvet/internal/iceberg/datafile"

const (
	// A record may take baseCells, and cellsPerByte more for each of its bytes, up to datafile.MaxCells. Without that,
	// a few bytes could claim a huge array of nulls.
	baseCells    = 1 << 14
	cellsPerByte = 256
	// chunkCells bounds the memory that an Arena keeps between records.
	chunkCells = 4096
)

// Arena allocates the cells of one record, within a budget. The zero Arena has no budget.
type Arena struct {
	chunk []datafile.Cell
	left  int // negative once the budget is exceeded
}

// Reset invalidates all cells, and sets the budget for a record of a size in bytes.
func (a *Arena) Reset(size int) {
	clear(a.chunk)
	a.chunk, a.left = a.chunk[:0], min(baseCells+cellsPerByte*size, datafile.MaxCells)
}

// Exceeded reports whether an allocation has failed since the last Reset.
func (a *Arena) Exceeded() bool { return a.left < 0 }

// Try runs read, and reports whether that succeeded within the budget. If not, it restores the budget, and the caller must
// drop the cells that read has taken.
func (a *Arena) Try(read func() (ok bool)) bool {
	before := a.left
	ok := read()
	if ok && !a.Exceeded() {
		return true
	}
	a.left = before
	return false
}

// Spend takes cells from the budget, and reports whether it had them.
func (a *Arena) Spend(n int) bool {
	a.left = max(a.left-n, -1)
	return a.left >= 0
}

// Take returns n null cells. It returns false if the budget is exceeded.
func (a *Arena) Take(n int) ([]datafile.Cell, bool) {
	if !a.Spend(n) {
		return nil, false
	}
	return a.allocate(n), true
}

// allocate returns n null cells without charging the budget. Small requests share a chunk, which the next record
// reuses.
func (a *Arena) allocate(n int) []datafile.Cell {
	if n > chunkCells/4 {
		return make([]datafile.Cell, n)
	}

	if n > cap(a.chunk)-len(a.chunk) {
		a.chunk = make([]datafile.Cell, 0, min(2*(cap(a.chunk)+n), chunkCells))
	}
	from := len(a.chunk)
	a.chunk = a.chunk[:from+n]
	return a.chunk[from : from+n : from+n]
}

// Extend appends n null cells to a cell's items, and returns them.
func (a *Arena) Extend(c *datafile.Cell, n int) ([]datafile.Cell, bool) {
	if !a.Spend(n) {
		return nil, false
	}

	had := len(c.Items)
	if had+n > cap(c.Items) {
		grown := a.allocate(min(2*had, had+a.left) + n)
		c.Items = grown[:copy(grown, c.Items)]
	}
	c.Items = c.Items[:had+n]
	return c.Items[had:], true
}
