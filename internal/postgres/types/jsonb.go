package types

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
	"time"
)

// The cell of a jsonb is any JSON text. PostgreSQL prints it with sorted keys, plain numbers and its own spaces.
var jsonbCodec = codec{
	text: func(dst, cell []byte, _ *time.Location) ([]byte, error) { return appendJSONB(dst, cell) },
	binary: func(dst, cell []byte) ([]byte, error) {
		const version = 1
		return appendJSONB(append(dst, version), cell)
	},
}

func appendJSONB(dst, cell []byte) ([]byte, error) {
	document, err := ParseJSONB(cell)
	return document.Append(dst), err
}

// Document is a jsonb value.
type Document struct {
	Key   string        // in the object that has the value
	Kind  jsontext.Kind // the first character of its text, but 0 for all numbers
	Text  string        // of a value without parts; that of a string is not quoted
	Parts []Document
}

// ParseJSONB reads a JSON text. Of equal keys it keeps the last.
func ParseJSONB(text []byte) (Document, error) {
	decoder := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true))
	document, err := readDocument(decoder)
	if err != nil {
		return document, err
	}
	if _, err := decoder.ReadToken(); !errors.Is(err, io.EOF) {
		return document, errors.New("the JSON value is followed by more text")
	}
	return document, nil
}

func readDocument(decoder *jsontext.Decoder) (d Document, _ error) {
	token, err := decoder.ReadToken()
	if err != nil {
		return d, err
	}

	d.Kind = token.Kind()
	switch d.Kind {
	case '{', '[':
		return d, d.readParts(decoder)
	case '0':
		d.Text, err = PlainNumber(token.String())
	default:
		d.Text = token.String()
	}
	return d, err
}

func (d *Document) readParts(decoder *jsontext.Decoder) error {
	for decoder.PeekKind() != '}' && decoder.PeekKind() != ']' {
		var key string
		if d.Kind == '{' {
			name, err := decoder.ReadToken()
			if err != nil {
				return err
			}
			key = name.String()
		}

		part, err := readDocument(decoder)
		if err != nil {
			return err
		}
		part.Key = key
		d.Parts = append(d.Parts, part)
	}

	if d.Kind == '{' {
		slices.Reverse(d.Parts)
		slices.SortStableFunc(d.Parts, func(a, b Document) int { return cmp.Or(len(a.Key)-len(b.Key), cmp.Compare(a.Key, b.Key)) })
		d.Parts = slices.CompactFunc(d.Parts, func(a, b Document) bool { return a.Key == b.Key })
	}
	_, err := decoder.ReadToken()
	return err
}

// Append appends the text that PostgreSQL prints.
func (d Document) Append(dst []byte) []byte {
	switch d.Kind {
	case '"':
		return appendQuoted(dst, d.Text)
	case '{':
		return append(d.appendParts(append(dst, '{')), '}')
	case '[':
		return append(d.appendParts(append(dst, '[')), ']')
	}
	return append(dst, d.Text...)
}

func (d Document) appendParts(dst []byte) []byte {
	for i, part := range d.Parts {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		if d.Kind == '{' {
			dst = append(appendQuoted(dst, part.Key), ": "...)
		}
		dst = part.Append(dst)
	}
	return dst
}

func appendQuoted(dst []byte, text string) []byte {
	dst, _ = jsontext.AppendQuote(dst, text) // The decoder has checked the UTF-8.
	return dst
}
