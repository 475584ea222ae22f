package loader

import (
	"bytes"
	"fmt"
	"strings"
)

// spanningJSON collects the lines of a JSON value until its brackets are closed.
type spanningJSON struct {
	checkSize func(int) error

	line  int    // where the value begins
	text  []byte // nil between values
	depth int
	last  byte // the last one that is no space
}

// add takes a line, and emits the record that it completes. The first line of a record may have a key before separator.
func (j *spanningJSON) add(line int, text []byte, separator string, emit func(line int, text []byte) error) error {
	value := text
	if j.text == nil {
		*j = spanningJSON{checkSize: j.checkSize, line: line, text: []byte{}}
		_, value, _ = bytes.Cut(text, []byte(separator))
	} else {
		j.text = append(j.text, '\n')
	}
	j.text = append(j.text, text...)
	if err := j.checkSize(len(j.text)); err != nil {
		return fmt.Errorf("line %d: %w", j.line, err)
	}
	if j.continues(value) {
		return nil
	}
	record := j.text
	j.text = nil
	return emit(j.line, record)
}

// continues scans a line. It also returns false for what cannot be JSON, so that a line with a missing bracket or quote
// does not swallow the rest of the input.
func (j *spanningJSON) continues(line []byte) bool {
	inString := false
	for i := 0; i < len(line); i++ {
		c := line[i]
		switch {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case inString, c == ' ', c == '\t', c == '\r':
			continue
		case c == '{', c == '[':
			if j.depth > 0 && !strings.ContainsRune("[,:", rune(j.last)) {
				return false
			}
			j.depth++
		case c == '}', c == ']':
			j.depth--
		}
		j.last = c
	}
	return j.depth > 0 && !inString
}
