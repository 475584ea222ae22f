package pagewriter

import (
	"bytes"

	"github.com/parquet-go/parquet-go/format"
)

// MaxBoundBytes is the length of the longest text that a footer holds as a bound.
const MaxBoundBytes = 128

// textBounds holds the least and the greatest of some values, each cut after MaxBoundBytes + 1 bytes. Both are nil until
// there is a value.
type textBounds struct{ least, most []byte }

// TextBounds returns the least and the greatest value in the written row groups of a column with BoundsText, or nil if
// all are null. A result that is longer than MaxBoundBytes is the beginning of its value.
func (c *Column) TextBounds() (least, most []byte) { return c.text.least, c.text.most }

func (b *textBounds) addAll(values *valueList) {
	if values.len() == 0 {
		return
	}

	least, most := values.at(0), values.at(0)
	for i := 1; i < values.len(); i++ {
		value := values.at(i)
		if bytes.Compare(value, most) > 0 {
			most = value
		} else if bytes.Compare(value, least) < 0 {
			least = value
		}
	}
	b.add(least, most)
}

func (b *textBounds) add(least, most []byte) {
	if b.least == nil || bytes.Compare(least, b.least) < 0 {
		b.least = cutBound(least)
	}
	if b.most == nil || bytes.Compare(most, b.most) > 0 {
		b.most = cutBound(most)
	}
}

func cutBound(value []byte) []byte {
	return append([]byte{}, value[:min(len(value), MaxBoundBytes+1)]...)
}

// describe sets a chunk's bounds if both are whole values. Engines may answer min() and max() from them.
func (b *textBounds) describe(s *format.Statistics) {
	if len(b.least) <= MaxBoundBytes && len(b.most) <= MaxBoundBytes {
		s.MinValue, s.MaxValue = b.least, b.most
	}
}
