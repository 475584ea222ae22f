package rows

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/input/textfile"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// documentBufferBytes holds many objects of the usual size, since one that crosses the buffer's end is read slowly.
const documentBufferBytes = 32 << 10

// documents reads JSON objects. It never converts a value, so numbers keep all of their digits.
type documents struct {
	in   *bufio.Reader
	sink Sink
	line int // of the next byte
	rows int
	text []byte // the last object as it was written

	compact []byte // the last result of takeBuffered
}

// ReadDocuments reads any sequence of JSON objects and of arrays of objects, however it is divided into lines.
func ReadDocuments(in io.Reader, sink Sink) error {
	text, err := textfile.Decode(in)
	if err != nil {
		return err
	}
	return ReadDecodedDocuments(text, sink)
}

// ReadDecodedDocuments is ReadDocuments for the result of textfile.Decode.
func ReadDecodedDocuments(text io.Reader, sink Sink) error {
	d := documents{in: bufio.NewReaderSize(text, documentBufferBytes), sink: sink, line: 1}
	for {
		first, err := d.next()
		switch {
		case err == io.EOF:
			d.warnOfWrapper()
			return nil
		case err != nil:
			return err
		case first == '[':
			err = d.array()
		default:
			err = d.object(first)
		}
		if err != nil {
			return err
		}
	}
}

// next returns the next character that is not white space. It also skips the byte order marks of joined files, and the
// record separators of RFC 7464.
func (d *documents) next() (rune, error) {
	for {
		c, _, err := d.in.ReadRune()
		switch c {
		case '\n':
			d.line++
		case ' ', '\t', '\ufeff', '\x1e':
		default:
			return c, err
		}
	}
}

// array reads what follows an opening bracket.
func (d *documents) array() error {
	afterItem := false
	for {
		c, err := d.next()
		switch {
		case err == io.EOF:
			return atLine(d.line, errors.New("the input ends before the array's ']', so it may be cut off"))
		case err != nil, c == ']':
			return err
		case afterItem && c != ',':
			return atLine(d.line, fmt.Errorf("expected ',' or ']' after an object, found %q", c))
		case !afterItem:
			if err := d.object(c); err != nil {
				return err
			}
		}
		afterItem = !afterItem
	}
}

func (d *documents) object(first rune) error {
	if first != '{' {
		return atLine(d.line, fmt.Errorf("expected a JSON object, found %q", first))
	}

	line := d.line
	compact, err := d.readObject()
	if err != nil {
		return atLine(line, cmp.Or(d.syntaxError(line), err))
	}
	if !utf8.Valid(compact) {
		return atLine(line, errors.New("the object is not UTF-8: save the file as UTF-8"))
	}

	d.rows++
	return d.sink.Row(line, compact)
}

// readObject reads the rest of an object into d.text, and returns the object without white space.
func (d *documents) readObject() ([]byte, error) {
	if compact := d.takeBuffered(); compact != nil {
		return compact, nil
	}

	compact, err := d.collect()
	if err == nil && jsonscan.Value(d.text) == nil {
		err = errors.New("the object is not valid JSON")
	}
	return compact, err
}

// takeBuffered is readObject for a valid object that is all in the buffer. Otherwise it reads nothing and returns nil.
func (d *documents) takeBuffered() []byte {
	_ = d.in.UnreadRune() // It cannot fail: the opening brace was just read.
	buffered, _ := d.in.Peek(d.in.Buffered())
	text := jsonscan.First(buffered)
	_, _ = d.in.Discard(max(len(text), len("{")))
	if text == nil {
		return nil
	}

	d.text = append(d.text[:0], text...)
	if !d.sink.Borrows {
		d.compact = make([]byte, 0, len(text))
	}
	d.compact = jsonscan.AppendCompact(d.compact[:0], text)
	if len(d.compact) < len(text) {
		d.line += bytes.Count(text, []byte("\n"))
	}
	return d.compact
}

// collect is readObject, except that it does not check the syntax.
func (d *documents) collect() (compact []byte, _ error) {
	compact = []byte{'{'}
	d.text = append(d.text[:0], '{')
	var inString, escaped bool
	for depth := 1; depth > 0; {
		if d.in.Buffered() == 0 {
			if err := d.sink.CheckSize(len(d.text)); err != nil {
				return nil, fmt.Errorf("%w; if the rows are in a field of this object, select it as in jq .data", err)
			}
		}
		c, err := d.in.ReadByte()
		if err == io.EOF {
			return nil, errors.New("the input ends before the object's '}', so it may be cut off")
		} else if err != nil {
			return nil, err
		}

		d.text = append(d.text, c)
		switch {
		case c == '\n' && inString:
			return nil, fmt.Errorf("a string on line %d lacks its closing quote", d.line)
		case c == '\n':
			d.line++
			continue
		case escaped:
			escaped = false
		case c == '"':
			inString = !inString
		case inString:
			escaped = c == '\\'
		case c == ' ', c == '\t':
			continue
		case c == '{':
			depth++
		case c == '}':
			depth--
		}
		compact = append(compact, c)
	}
	return compact, nil
}

// syntaxError describes the first mistake in an object that begins on a line, or is nil if it is only incomplete.
func (d *documents) syntaxError(line int) error {
	err := json.NewDecoder(bytes.NewReader(d.text)).Decode(&struct{}{})
	mistake, ok := errors.AsType[*json.SyntaxError](err)
	if !ok {
		return nil
	}

	line += bytes.Count(d.text[:max(mistake.Offset-1, 0)], []byte("\n"))
	return fmt.Errorf("the object is not valid JSON: %w on line %d", mistake, line)
}

// warnOfWrapper recognizes a file such as {"data": [...]}, as web APIs return it.
func (d *documents) warnOfWrapper() {
	if d.rows != 1 {
		return
	}
	jsonscan.Members(d.text, func(name, value []byte) {
		if IsArrayOfObjects(value) {
			d.sink.Warn("wrapper", fmt.Sprintf("the input is one object, so it is one record; if its field %q has "+
				"the rows, select it with jq '.[%[1]q]'", name))
		}
	})
}

// IsArrayOfObjects reports whether JSON text starts like an array of objects.
func IsArrayOfObjects(text []byte) bool {
	items, isArray := bytes.CutPrefix(bytes.TrimSpace(text), []byte("["))
	return isArray && bytes.HasPrefix(bytes.TrimSpace(items), []byte("{"))
}
