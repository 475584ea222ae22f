package autotype

import (
	"bytes"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Marks say what the cells of a nested field have forgotten of their values' JSON. Tables store these bits.
type Marks uint16

// The marks.
const (
	// Altered marks a struct that has taken a member under another name than it has, or has had no field for one, and a
	// field whose cell is not its value as written, such as 20 for "20".
	Altered Marks = 1 << iota
	// HasNull marks a field that has had null, which its cell does not tell from absence.
	HasNull
	// HasOtherNull marks a struct that has had null under a name for which it had no field.
	HasOtherNull

	// These tell how the numbers in a field of doubles were written.
	LongNumber   // with an exponent, or with more than MaxWholeDigits before its point or MaxScale after it
	PointZero    // as 2.0
	TrailingZero // as 2.50 or 2.00
	firstScale   // with no digit after its point; each further bit is for one digit more
)

// A double holds all the digits of a number within these bounds.
const (
	MaxWholeDigits = 9
	MaxScale       = 6
)

// Scales lists how many digits the numbers have had after their points, in rising order.
func (m Marks) Scales() (scales []int) {
	for scale := range MaxScale + 1 {
		if m&(firstScale<<scale) != 0 {
			scales = append(scales, scale)
		}
	}
	return scales
}

// Mark has some marks of the field with an id.
type Mark struct {
	Field int
	Marks Marks
}

func (r *Reader) mark(p *Plan, marks Marks) {
	if !p.isNested && p.column.Kind != datafile.Struct {
		return
	}

	// The elements of a list would each add the same.
	const lookBack = 8
	for i := len(r.Marks) - 1; i >= max(len(r.Marks)-lookBack, 0); i-- {
		if r.Marks[i].Field == p.column.ID {
			r.Marks[i].Marks |= marks
			return
		}
	}
	r.Marks = append(r.Marks, Mark{p.column.ID, marks})
}

// marksOfNumber takes a number's JSON.
func marksOfNumber(raw []byte) Marks {
	whole, fraction, _ := bytes.Cut(bytes.TrimPrefix(raw, []byte("-")), []byte("."))
	switch {
	case len(whole) > MaxWholeDigits || len(fraction) > MaxScale || bytes.ContainsAny(raw, "eE"):
		return LongNumber
	case string(fraction) == "0":
		return firstScale<<1 | PointZero
	case bytes.HasSuffix(fraction, []byte("0")):
		return firstScale<<len(fraction) | TrailingZero
	}
	return firstScale << len(fraction)
}
