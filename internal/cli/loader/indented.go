package loader

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// jsonSpace is what may surround a JSON value on its line. It includes the record separator of RFC 7464.
const jsonSpace = " \t\r\x1e"

// indentGuard keeps JSON that spans lines from being sent line by line. It stops looking at the first line of other
// text, because a log may quote such JSON.
type indentGuard struct {
	emit func(line int, text []byte) error

	sawText  bool
	held     []byte // a line that begins a JSON value and does not end it; the next line shows what it is
	heldLine int
}

// add takes a line, and emits it at once unless it may begin such JSON.
func (g *indentGuard) add(line int, text []byte) error {
	if g.sawText {
		return g.emit(line, text)
	}

	content := bytes.Trim(text, jsonSpace)
	if g.held != nil && continuesJSON(g.held, content) {
		return errSpansLines(g.heldLine)
	}
	if err := g.flush(); err != nil {
		return err
	}
	if len(content) == 0 {
		return g.emit(line, text)
	}

	first, last := content[0], content[len(content)-1]
	switch {
	case (first == '{' && last == '}') || (first == '[' && last == ']'):
	case first != '{' && first != '[':
		g.sawText = true
	case len(bytes.Trim(content, "[{"+jsonSpace)) == 0:
		return errSpansLines(line)
	case errors.Is(scanJSON(content), io.ErrUnexpectedEOF):
		g.held = text
		g.heldLine = line
		return nil
	}
	return g.emit(line, text)
}

// flush emits the held line, which has turned out to be a record that is cut off.
func (g *indentGuard) flush() error {
	if g.held == nil {
		return nil
	}
	text := g.held
	g.held = nil
	return g.emit(g.heldLine, text)
}

// continuesJSON reports whether two lines are a JSON value or its beginning.
func continuesJSON(first, second []byte) bool {
	err := scanJSON(bytes.Trim(first, jsonSpace), second)
	return err == nil || errors.Is(err, io.ErrUnexpectedEOF)
}

// scanJSON returns io.ErrUnexpectedEOF if some lines begin a JSON value and do not end it.
func scanJSON(lines ...[]byte) error {
	text := append(bytes.Join(lines, []byte("\n")), '\n')
	return json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage))
}

func errSpansLines(line int) error {
	return fmt.Errorf("line %d begins JSON that spans several lines: use --format documents to send each object as a "+
		"record, --format raw to send all input as one, or --format lines to send each line", line)
}
