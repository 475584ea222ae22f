package types

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// The cell of a record is a JSON array of its fields' cells.

var errMalformedRecord = errors.New("the record is malformed")

func recordCell(value string, fields []Field) string {
	cells := make([]string, len(fields))
	for i, field := range fields {
		cells[i] = "CAST(" + field.Type.Cell(fmt.Sprintf("struct_extract(%s, '%s')", value, FieldName(i))) + " AS VARCHAR)"
	}
	return "CASE WHEN " + value + " IS NOT NULL THEN to_json([" + strings.Join(cells, ", ") + "]) END"
}

func splitRecord(cell []byte, fields []Field) (cells []*string, _ error) {
	if err := json.Unmarshal(cell, &cells); err != nil || len(cells) != len(fields) {
		return nil, errMalformedRecord
	}
	return cells, nil
}

func appendTextRecord(dst, cell []byte, fields []Field, zone *time.Location) ([]byte, error) {
	cells, err := splitRecord(cell, fields)
	if err != nil {
		return dst, err
	}

	dst = append(dst, '(')
	var text []byte
	for i, cell := range cells {
		if i > 0 {
			dst = append(dst, ',')
		}
		if cell == nil {
			continue
		}

		text, err = fields[i].Type.AppendText(text[:0], []byte(*cell), zone)
		if err != nil {
			return dst, err
		}
		dst = appendField(dst, text)
	}
	return append(dst, ')'), nil
}

// appendField quotes a field if it could be misread otherwise.
func appendField(dst, text []byte) []byte {
	if len(text) > 0 && !bytes.ContainsAny(text, "(),\"\\ \t\n\r\v\f") {
		return append(dst, text...)
	}

	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, c)
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}

// appendBinaryRecord writes the number of fields, and then each one's type, length and value.
func appendBinaryRecord(dst, cell []byte, fields []Field) ([]byte, error) {
	cells, err := splitRecord(cell, fields)
	if err != nil {
		return dst, err
	}

	dst = binary.BigEndian.AppendUint32(dst, uint32(len(fields)))
	for i, cell := range cells {
		dst = binary.BigEndian.AppendUint32(dst, fields[i].Type.OID)
		dst = binary.BigEndian.AppendUint32(dst, nullLength)
		if cell == nil {
			continue
		}

		start := len(dst)
		dst, err = fields[i].Type.AppendBinary(dst, []byte(*cell))
		if err != nil {
			return dst, err
		}
		binary.BigEndian.PutUint32(dst[start-4:], uint32(len(dst)-start))
	}
	return dst, nil
}

// convertFields takes what appendBinaryRecord has written.
func convertFields(dst, record []byte, fields []Field, convert Conversion) (_ []byte, err error) {
	const countBytes, headerBytes = 4, 8
	rest := bytes.Clone(record[countBytes:]) // dst may grow over it.
	dst = append(dst, record[:countBytes]...)
	for _, field := range fields {
		length := binary.BigEndian.Uint32(rest[headerBytes-4:])
		dst = append(dst, rest[:headerBytes]...)
		rest = rest[headerBytes:]
		if length == nullLength {
			continue
		}

		start := len(dst)
		dst, err = field.Type.ConvertBinary(dst, rest[:length], convert)
		if err != nil {
			return dst, err
		}
		binary.BigEndian.PutUint32(dst[start-4:], uint32(len(dst)-start))
		rest = rest[length:]
	}
	return dst, nil
}
