// Package rows turns a stream of CSV or of JSON documents into one JSON object for each row. It holds one row at a
// time, besides a sample of a CSV file's start. Its messages name the flags of korvet produce. See
// docs/adr/loading-files.md.
package rows

import (
	"fmt"
)

// Sink receives the rows of a file.
type Sink struct {
	// Row takes a compact JSON object, and the line on which the row begins. An error ends the file.
	Row func(line int, object []byte) error
	// Borrows promises that Row neither keeps nor changes the object, which saves a copy.
	Borrows bool
	// CheckSize returns an error if a row with this many bytes of input is too long. It is called as the row grows.
	CheckSize func(bytes int) error
	// Warn reports an assumption. Warnings of the same kind repeat each other.
	Warn func(kind, text string)
	// BecameText names the cell because of which a CSV column is text, also in the rows above it. It may be nil.
	BecameText func(column string, line int, cell string)
}

func atLine(line int, err error) error { return fmt.Errorf("line %d: %w", line, err) }

// appendString appends UTF-8 text as a JSON string. Unlike encoding/json, it escapes only what JSON requires.
func appendString(out []byte, text string) []byte {
	out = append(out, '"')
	copied := 0
	for i := range len(text) {
		c := text[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}

		out = append(out, text[copied:i]...)
		copied = i + 1
		switch {
		case c == '\n':
			out = append(out, `\n`...)
		case c < ' ':
			out = fmt.Appendf(out, `\u%04x`, c)
		default:
			out = append(out, '\\', c)
		}
	}
	return append(append(out, text[copied:]...), '"')
}

// appendMember adds a member to an object that is still open.
func appendMember(object []byte, name string, value []byte) []byte {
	if len(object) > len("{") {
		object = append(object, ',')
	}
	object = append(appendString(object, name), ':')
	return append(object, value...)
}
