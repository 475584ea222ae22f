package copyout

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/charset"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// binaryHeader is the format's signature, its flags, and the length of its extensions.
const binaryHeader = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00"

// Writer formats one result. What each of its methods appends is the content of one message CopyData. As in PostgreSQL,
// the binary header shares a message with the first row, on which some clients rely.
type Writer struct {
	options  *Options
	names    [][]byte // in the output's encoding, as is null
	null     []byte
	isForced []bool // for each column, whether CSV always quotes it
	// isSpecial marks the bytes that text escapes, or for which CSV quotes a value.
	isSpecial [256]bool

	hasBegun bool // the binary header has been written
}

// NewWriter takes the names of the result's columns, and the encoding that the values will have.
func (o *Options) NewWriter(names []string, encoding *charset.Encoding) (_ *Writer, err error) {
	w := &Writer{options: o}
	w.isForced, err = o.forcedColumns(names)
	if err != nil {
		return nil, err
	}
	w.null, err = encoding.Encode(nil, []byte(o.null))
	if err != nil {
		return nil, err
	}

	special := "\b\f\n\r\t\v\\"
	if o.Format == CSV {
		special = "\n\r" + o.quote
	}
	for _, b := range []byte(special + o.delimiter) {
		w.isSpecial[b] = true
	}

	if !o.hasHeader {
		return w, nil
	}
	for _, name := range names {
		encoded, err := encoding.Encode(nil, []byte(name))
		if err != nil {
			return nil, err
		}
		w.names = append(w.names, encoded)
	}
	return w, nil
}

func (o *Options) forcedColumns(names []string) ([]bool, error) {
	isForced := slices.Repeat([]bool{o.quotesAll}, len(names))
	for _, name := range o.quotedColumns {
		i := slices.Index(names, name)
		switch {
		case i < 0:
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", name)
		case isForced[i]:
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", name)
		}
		isForced[i] = true
	}
	return isForced, nil
}

// Header returns the line with the columns' names, or nil if the options ask for none.
func (w *Writer) Header() []byte {
	if !w.options.hasHeader {
		return nil
	}
	return w.appendLine(nil, w.names, make([]bool, len(w.names)))
}

// AppendRow takes the values in their text form, or in their binary form for the format Binary. nil is NULL.
func (w *Writer) AppendRow(dst []byte, values [][]byte) []byte {
	if w.options.Format != Binary {
		return w.appendLine(dst, values, w.isForced)
	}

	const nullLength = math.MaxUint32
	dst = binary.BigEndian.AppendUint16(w.begin(dst), uint16(len(values)))
	for _, value := range values {
		if value == nil {
			dst = binary.BigEndian.AppendUint32(dst, nullLength)
		} else {
			dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(value))), value...)
		}
	}
	return dst
}

// Trailer returns what follows the last row, or nil.
func (w *Writer) Trailer() []byte {
	if w.options.Format != Binary {
		return nil
	}
	return append(w.begin(nil), 0xff, 0xff)
}

func (w *Writer) begin(dst []byte) []byte {
	if w.hasBegun {
		return dst
	}
	w.hasBegun = true
	return append(dst, binaryHeader...)
}

func (w *Writer) appendLine(dst []byte, values [][]byte, isForced []bool) []byte {
	for i, value := range values {
		if i > 0 {
			dst = append(dst, w.options.delimiter...)
		}

		switch {
		case value == nil:
			dst = append(dst, w.null...)
		case w.options.Format == Text:
			dst = w.appendEscaped(dst, value)
		case isForced[i] || w.needsQuotes(value):
			dst = w.appendQuoted(dst, value)
		default:
			dst = append(dst, value...)
		}
	}
	return append(dst, '\n')
}

func (w *Writer) appendEscaped(dst, value []byte) []byte {
	for _, b := range value {
		switch {
		case !w.isSpecial[b]:
			dst = append(dst, b)
		case '\b' <= b && b <= '\r':
			dst = append(dst, '\\', "btnvfr"[b-'\b'])
		default:
			dst = append(dst, '\\', b)
		}
	}
	return dst
}

func (w *Writer) needsQuotes(value []byte) bool {
	looksLikeEnd := len(w.isForced) == 1 && string(value) == `\.` // Alone on a line, this ends the input of COPY FROM.
	return looksLikeEnd || bytes.Equal(value, w.null) || slices.ContainsFunc(value, func(b byte) bool { return w.isSpecial[b] })
}

func (w *Writer) appendQuoted(dst, value []byte) []byte {
	quote, escape := w.options.quote[0], w.options.escape[0]
	dst = append(dst, quote)
	for _, b := range value {
		if b == quote || b == escape {
			dst = append(dst, escape)
		}
		dst = append(dst, b)
	}
	return append(dst, quote)
}
