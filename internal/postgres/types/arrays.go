package types

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"
	"regexp"
	"strings"
	"time"
)

// The cell of an array is a JSON array of its elements' cells.

func appendTextArray(dst, cell []byte, element *Type, zone *time.Location) ([]byte, error) {
	var cells []*string
	if err := json.Unmarshal(cell, &cells); err != nil {
		return dst, err
	}

	dst = append(dst, '{')
	var text []byte
	for i, cell := range cells {
		if i > 0 {
			dst = append(dst, ',')
		}
		if cell == nil {
			dst = append(dst, "NULL"...)
			continue
		}

		var err error
		text, err = element.AppendText(text[:0], []byte(*cell), zone)
		if err != nil {
			return dst, err
		}
		dst = appendElement(dst, text)
	}
	return append(dst, '}'), nil
}

// appendElement quotes an element if it could be misread otherwise.
func appendElement(dst, text []byte) []byte {
	if len(text) > 0 && !bytes.ContainsAny(text, "{},\"\\ \t\n\r\v\f") && !bytes.EqualFold(text, []byte("null")) {
		return append(dst, text...)
	}

	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}

// nullLength takes the place of a length in the binary forms. It is -1.
const nullLength = math.MaxUint32

func appendBinaryArray(dst, cell []byte, element *Type) ([]byte, error) {
	var cells []*string
	if err := json.Unmarshal(cell, &cells); err != nil {
		return dst, err
	}

	hasNull := uint32(0)
	for _, cell := range cells {
		if cell == nil {
			hasNull = 1
		}
	}
	// The header has the number of dimensions, a flag, the elements' type, and each dimension's length and first index.
	header := []uint32{1, hasNull, element.OID, uint32(len(cells)), 1}
	if len(cells) == 0 {
		header = []uint32{0, 0, element.OID}
	}
	for _, field := range header {
		dst = binary.BigEndian.AppendUint32(dst, field)
	}

	for _, cell := range cells {
		dst = binary.BigEndian.AppendUint32(dst, nullLength)
		if cell == nil {
			continue
		}

		start := len(dst)
		var err error
		dst, err = element.AppendBinary(dst, []byte(*cell))
		if err != nil {
			return dst, err
		}
		binary.BigEndian.PutUint32(dst[start-4:], uint32(len(dst)-start))
	}
	return dst, nil
}

var (
	errMalformedArray = errors.New("the array is malformed, or has more than one dimension")

	// textElement matches an element in quotes or without, and what follows it.
	textElement = regexp.MustCompile(`^(?s)[\s\v]*(?:"((?:[^"\\]|\\.)*)"|((?:[^"\\{},\s\v]|\\.)(?:[^"\\{},]|\\.)*?))[\s\v]*(,|$)`)
	escaped     = regexp.MustCompile(`(?s)\\(.)`)
)

// SplitTextArray returns the elements of an array such as {1,"a b",NULL}. nil is NULL.
func SplitTextArray(text string) (elements [][]byte, _ error) {
	rest, opens := strings.CutPrefix(strings.Trim(text, Spaces), "{")
	rest, closes := strings.CutSuffix(rest, "}")
	if !opens || !closes {
		return nil, errMalformedArray
	}

	for hasMore := strings.Trim(rest, Spaces) != ""; hasMore; {
		match := textElement.FindStringSubmatch(rest)
		if match == nil {
			return nil, errMalformedArray
		}
		rest = rest[len(match[0]):]
		hasMore = match[3] != ""

		element := append([]byte{}, escaped.ReplaceAllString(match[1]+match[2], "$1")...)
		if strings.EqualFold(match[2], "null") {
			element = nil
		}
		elements = append(elements, element)
	}
	return elements, nil
}

// splitBinaryArray ignores the length in the header, which pgtype would trust for an allocation.
func splitBinaryArray(data []byte) (elements [][]byte, _ error) {
	const emptyHeaderBytes, headerBytes = 12, 20
	if len(data) == emptyHeaderBytes && binary.BigEndian.Uint32(data) == 0 {
		return nil, nil
	}
	if len(data) < headerBytes || binary.BigEndian.Uint32(data) != 1 {
		return nil, errMalformedArray
	}

	for rest := data[headerBytes:]; len(rest) > 0; {
		if len(rest) < 4 {
			return nil, errMalformedArray
		}
		length := binary.BigEndian.Uint32(rest)
		rest = rest[4:]

		switch {
		case length == nullLength:
			elements = append(elements, nil)
		case int64(length) > int64(len(rest)):
			return nil, errMalformedArray
		default:
			elements = append(elements, rest[:length])
			rest = rest[length:]
		}
	}
	return elements, nil
}
