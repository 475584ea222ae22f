package duckdb

import (
	"io"
	"slices"
	"strconv"
)

// jsonState is where in DuckDB's output a namesWriter is.
type jsonState uint8

const (
	atLineStart jsonState = iota // outside a result
	inOtherLine                  // on a line that is no part of a result
	beforeRow                    // after the bracket that begins a result, or after a row
	inRow
)

// namesWriter gives the columns of DuckDB's JSON results distinct names, because a JSON parser keeps only one value for
// a repeated name. It passes all else on unchanged. A result is an array of objects that begins a line.
type namesWriter struct {
	out   io.Writer
	state jsonState
	row   jsonRow // held back until it is complete
	ready []byte  // what the current Write passes on
}

func (w *namesWriter) Write(p []byte) (int, error) {
	w.ready = w.ready[:0]
	for _, b := range p {
		if w.state != inRow {
			w.state = w.state.after(b)
		}
		if w.state != inRow {
			w.ready = append(w.ready, b)
		} else if w.row.add(b) {
			w.ready = w.row.moveTo(w.ready)
			w.state = beforeRow
		}
	}

	if _, err := w.out.Write(w.ready); err != nil {
		return 0, err
	}
	return len(p), nil
}

// finish passes on the start of a row that has not ended.
func (w *namesWriter) finish() error {
	if len(w.row.text) == 0 {
		return nil
	}
	_, err := w.out.Write(w.row.text)
	return err
}

// after returns the state after a byte outside rows.
func (s jsonState) after(b byte) jsonState {
	switch {
	case s == atLineStart && b == '[':
		return beforeRow
	case s == beforeRow && b == '{':
		return inRow
	case s == beforeRow && (b == ',' || b == '\n' || b == '['):
		return beforeRow
	case b == '\n':
		return atLineStart
	}
	return inOtherLine
}

// jsonRow finds the names in the text of an object. It does not validate the values, since DuckDB also prints NaN.
type jsonRow struct {
	text  []byte
	names []span // within their quotes

	depth             int
	inString, escaped bool
	inValue           bool // of a column

	// The rows of a result have the same names, so these are kept from the previous row.
	known    []string
	suffixes []string
}

type span struct{ from, to int }

// add takes the next byte, and reports whether it ends the object.
func (r *jsonRow) add(b byte) (ended bool) {
	r.text = append(r.text, b)
	switch {
	case r.escaped:
		r.escaped = false
	case r.inString && b == '\\':
		r.escaped = true
	case b == '"':
		r.inString = !r.inString
		r.noteQuote()
	case r.inString:
	case b == '{' || b == '[':
		r.depth++
	case b == '}' || b == ']':
		r.depth--
	case r.depth == 1 && (b == ':' || b == ','):
		r.inValue = b == ':'
	}
	return r.depth == 0
}

func (r *jsonRow) noteQuote() {
	switch {
	case r.inValue:
	case r.inString:
		r.names = append(r.names, span{from: len(r.text)})
	default:
		r.names[len(r.names)-1].to = len(r.text) - 1
	}
}

// moveTo appends a complete object with distinct names to dst, and makes room for the next.
func (r *jsonRow) moveTo(dst []byte) []byte {
	r.learnNames()
	copied := 0
	for i, name := range r.names {
		dst = append(dst, r.text[copied:name.to]...)
		dst = append(dst, r.suffixes[i]...)
		copied = name.to
	}
	dst = append(dst, r.text[copied:]...)

	r.text = r.text[:0]
	r.names = r.names[:0]
	r.inValue = false
	return dst
}

func (r *jsonRow) learnNames() {
	isKnown := func(name span, known string) bool { return string(r.text[name.from:name.to]) == known }
	if slices.EqualFunc(r.names, r.known, isKnown) {
		return
	}

	r.known = r.known[:0]
	for _, name := range r.names {
		r.known = append(r.known, string(r.text[name.from:name.to]))
	}
	r.suffixes = distinctSuffixes(r.known)
}

// distinctSuffixes returns what to append to each name so that all differ: "" for its first occurrence, and then _1, _2
// and so on, as in the query API. It skips a number if another column has that name.
func distinctSuffixes(names []string) []string {
	taken := map[string]bool{}
	for _, name := range names {
		taken[name] = true
	}

	suffixes := make([]string, len(names))
	last := map[string]int{} // by name, once it has occurred: its latest number
	for i, name := range names {
		n, repeated := last[name]
		for repeated && taken[name+suffixes[i]] {
			n++
			suffixes[i] = "_" + strconv.Itoa(n)
		}
		last[name] = n
		taken[name+suffixes[i]] = true
	}
	return suffixes
}
