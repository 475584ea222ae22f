package decode

import (
	"encoding/base64"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// MaxText bounds the text that one record's cells may hold, in bytes. A record of short references to long names could
// otherwise expand without limit.
const MaxText = 64 << 20

// Plain reports whether the type is primitive, and its cells hold the values themselves rather than their JSON text. It
// has nothing to do with the plain and refined forms of a type.
func (t *Type) Plain() bool { return !t.Kind.Nested() && !t.verbatim }

// Text returns the cell that the value gets in a String column. A primitive has no quotes, as in 2026-01-31, and a
// nested value is JSON, as in {"day":"2026-01-31"}. Text uses dst as the cell's memory: it appends to dst and returns
// it. The cell is lost if dst then exceeds MaxText.
func (v Value) Text(dst []byte) (datafile.Cell, []byte) {
	for v.Cell.Valid && v.Type.HasBranches() {
		v = v.branch()
	}
	isText := v.Cell.Valid && v.Type.Kind == datafile.String && !v.Type.verbatim
	if !v.Cell.Valid || isText {
		return *v.Cell, dst
	}

	from := len(dst)
	dst = v.AppendJSON(dst)
	text, ok := dst[from:len(dst):len(dst)], len(dst) <= MaxText
	if ok && text[0] == '"' && !v.Type.Opaque {
		text, ok = jsonscan.Unquote(text)
	}
	if !ok || !utf8.Valid(text) {
		return lost, dst
	}
	return datafile.Cell{Valid: true, Bytes: text}, dst
}

// branch returns the field of a union that is set, which is null if there is none.
func (v Value) branch() Value {
	for i := range v.Cell.Items {
		if c := &v.Cell.Items[i]; c.Valid || c.Lost {
			return Value{v.Type.Fields[i].Type, c}
		}
	}
	return Value{v.Type, &datafile.Cell{}}
}

// AppendJSON appends the value as JSON. Binary values are in base64, and times in ISO 8601. The text is incomplete if
// dst then exceeds MaxText.
func (v Value) AppendJSON(dst []byte) []byte {
	switch t, c := v.Type, v.Cell; {
	case len(dst) > MaxText:
		return dst
	case !c.Valid:
		return append(dst, "null"...)
	case t.verbatim:
		return append(dst, c.Bytes...)
	case t.Union:
		return v.branch().AppendJSON(dst)
	case t.Kind == datafile.List:
		dst = append(dst, '[')
		for i := range c.Items {
			dst = Value{t.Fields[0].Type, &c.Items[i]}.AppendJSON(comma(dst, i))
		}
		return append(dst, ']')
	case t.Kind.Nested():
		return v.appendObject(dst)
	}
	return v.appendPrimitive(dst)
}

func comma(dst []byte, index int) []byte {
	if index > 0 {
		return append(dst, ',')
	}
	return dst
}

func (v Value) appendObject(dst []byte) []byte {
	dst = append(dst, '{')
	fields, items := v.Type.Fields, v.Cell.Items
	for i := 0; i < len(items) && len(dst) <= MaxText; i++ {
		dst = comma(dst, i)
		if v.Type.Kind == datafile.Map {
			key, _ := Value{fields[0].Type, &items[i]}.Text(nil)
			dst = appendQuoted(dst, key.Bytes)
			i++
		} else {
			dst = appendQuoted(dst, fields[i].Name)
		}
		dst = Value{fields[i%len(fields)].Type, &items[i]}.AppendJSON(append(dst, ':'))
	}
	return append(dst, '}')
}

func (v Value) appendPrimitive(dst []byte) []byte {
	switch c := v.Cell; v.Type.Kind {
	case datafile.Bool:
		return strconv.AppendBool(dst, c.Int != 0)
	case datafile.Float:
		return schema.AppendFloat(dst, c.Float, 32)
	case datafile.Double:
		return schema.AppendFloat(dst, c.Float, 64)
	case datafile.Decimal:
		unscaled := c.Unscaled()
		return schema.AppendDecimal(dst, unscaled[:], v.Type.Scale)
	case datafile.String:
		return appendQuoted(dst, c.Bytes)
	case datafile.Binary:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), c.Bytes), '"')
	case datafile.UUID:
		return appendQuoted(dst, uuid.UUID(c.Bytes).String())
	case datafile.Date:
		return time.Unix(c.Int*secondsPerDay, 0).UTC().AppendFormat(dst, `"2006-01-02"`)
	case datafile.Timestamp:
		return time.UnixMicro(c.Int).UTC().AppendFormat(dst, `"2006-01-02T15:04:05.999999Z07:00"`)
	case datafile.LocalTimestamp:
		return time.UnixMicro(c.Int).UTC().AppendFormat(dst, `"2006-01-02T15:04:05.999999"`)
	}
	return strconv.AppendInt(dst, v.Cell.Int, 10)
}

// appendQuoted appends valid UTF-8 as a JSON string.
func appendQuoted[T string | []byte](dst []byte, text T) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for i := range len(text) {
		switch b := text[i]; {
		case b == '"' || b == '\\':
			dst = append(dst, '\\', b)
		case b < ' ':
			dst = append(dst, '\\', 'u', '0', '0', hex[b>>4], hex[b&15])
		default:
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}
