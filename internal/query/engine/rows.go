package engine

import "bytes"

// csvStatement returns a statement that prints a result in the form that rowReader reads.
func csvStatement(query string) string { return copyStatement(query, "FORMAT csv, HEADER false") }

// rowReader reads DuckDB's CSV as it arrives. Unlike encoding/csv, it tells NULL, which is an empty cell, from "", and
// keeps carriage returns and the empty line of a single NULL.
type rowReader struct {
	buffer  []byte
	pending []byte // the end of buffer that has not been read
	cells   [][]byte
}

// add copies the next part of the text.
func (r *rowReader) add(part []byte) {
	r.buffer = append(append(r.buffer[:0], r.pending...), part...)
	r.pending = r.buffer
}

func (r *rowReader) pendingBytes() int { return len(r.pending) }

// next returns the cells of a row, which are valid until the next call.
func (r *rowReader) next() (cells [][]byte, isComplete bool) {
	length := rowLength(r.pending)
	if length < 0 {
		return nil, false
	}
	row := r.pending[:length]
	r.pending = r.pending[length+1:]

	r.cells = r.cells[:0]
	for hasMore := true; hasMore; {
		var cell []byte
		cell, row, hasMore = cutCell(row)
		r.cells = append(r.cells, cell)
	}
	return r.cells, true
}

// rowLength returns the place of the first line break outside quotes, or -1.
func rowLength(text []byte) int {
	quotes := 0
	for start := 0; ; {
		length := bytes.IndexByte(text[start:], '\n')
		if length < 0 {
			return -1
		}

		quotes += bytes.Count(text[start:start+length], []byte{'"'})
		if quotes%2 == 0 {
			return start + length
		}
		start += length + 1
	}
}

// cutCell splits the first cell off a row.
func cutCell(row []byte) (cell, rest []byte, hasMore bool) {
	switch comma := bytes.IndexByte(row, ','); {
	case len(row) == 0:
		return nil, nil, false
	case row[0] == '"':
		return cutQuotedCell(row)
	case comma == 0:
		return nil, row[1:], true
	case comma > 0:
		return row[:comma], row[comma+1:], true
	}
	return row, nil, false
}

// cutQuotedCell removes the cell's quotes in place.
func cutQuotedCell(row []byte) (cell, rest []byte, hasMore bool) {
	cell = row[:0]
	rest = row[1:]
	for {
		var text []byte
		text, rest, _ = bytes.Cut(rest, []byte{'"'})
		cell = append(cell, text...)
		if len(rest) == 0 {
			return cell, nil, false
		}
		if rest[0] != '"' {
			return cell, rest[1:], true
		}
		cell = append(cell, '"')
		rest = rest[1:]
	}
}
