package decode

import (
	"encoding/base64"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// MaxNesting is how many levels of structs, lists and maps a column may have.
const MaxNesting = 12

// maxJSONDepth is how many levels of JSON are split into cells. It is limited because each level scans its text again,
// and it suffices because no column is nested that deeply.
const maxJSONDepth = MaxNesting + 4

// document decodes a JSON text into d.root, and reports whether the text is valid and its outermost value suits the
// type.
func (d *Decoder) document(t *Type, text []byte) bool {
	raw := jsonscan.Value(text)
	d.text = raw
	if raw != nil {
		d.ReadJSON(t, raw, &d.root)
	}
	return raw != nil && !d.root.Lost
}

// ReadJSON converts a valid JSON value to a cell of a type. A part that does not convert is lost: read as a List of
// Longs, [1, "2", "x"] gives 1, 2 and a lost cell.
func (a *Arena) ReadJSON(t *Type, raw []byte, c *datafile.Cell) { a.readJSON(t, raw, c, 0) }

func (a *Arena) readJSON(t *Type, raw []byte, c *datafile.Cell, depth int) {
	*c = datafile.Cell{}
	switch {
	case jsonscan.IsNull(raw):
		return
	case t.encoded != nil && t.encoded.Kind == datafile.Binary && jsonscan.IsNumber(raw):
		// With decimal.format=NUMERIC, Connect writes a decimal as a number instead of bytes in base64.
		*c = readPrimitive(t, raw)
	case t.Kind == datafile.Decimal && raw[0] == '{':
		*c = lost
		if number := VariableScaleNumber(raw); number != nil {
			*c = readNumber(t, number)
		}
	case t.encoded != nil:
		a.readJSON(t.encoded, raw, c, depth)
		t.finish(c)
	case !t.Kind.Nested():
		*c = readPrimitive(t, raw)
	case depth > maxJSONDepth:
		c.Valid = t.verbatim
	default:
		c.Valid = a.readNested(t, raw, c, depth+1)
		if !c.Valid {
			*c = lost
		}
	}

	if t.verbatim && c.Valid {
		c.Bytes = raw
	}
}

func (a *Arena) readNested(t *Type, raw []byte, c *datafile.Cell, depth int) (ok bool) {
	switch t.Kind {
	case datafile.Struct:
		c.Items, ok = a.Take(len(t.Fields))
		if !ok {
			return false
		}
		return jsonscan.Members(raw, func(name, raw []byte) {
			if i, ok := t.byName[string(name)]; ok {
				a.readJSON(t.Fields[i].Type, raw, &c.Items[i], depth)
			}
		})
	case datafile.List:
		return jsonscan.Elements(raw, func(raw []byte) {
			if entry, ok := a.Extend(c, 1); ok {
				a.readJSON(t.Fields[0].Type, raw, &entry[0], depth)
			}
		})
	}

	ok = a.readMap(t, raw, c, depth)
	UniqueKeys(c)
	return ok
}

// readMap reads a Map from an object such as {"a": 1}. It also reads an array of pairs such as [[7, 1]], which Connect
// writes if the keys are not strings.
func (a *Arena) readMap(t *Type, raw []byte, c *datafile.Cell, depth int) bool {
	if raw[0] == '{' {
		return jsonscan.Members(raw, func(name, raw []byte) {
			if entry, ok := a.Extend(c, 2); ok {
				entry[0] = readText(t.Fields[0].Type, name)
				a.readJSON(t.Fields[1].Type, raw, &entry[1], depth)
			}
		})
	}
	return jsonscan.Elements(raw, func(pair []byte) {
		entry, _ := a.Extend(c, 2)
		i := 0
		jsonscan.Elements(pair, func(raw []byte) {
			if i < len(entry) {
				a.readJSON(t.Fields[i].Type, raw, &entry[i], depth)
			}
			i++
		})
	})
}

func readPrimitive(t *Type, raw []byte) datafile.Cell {
	switch {
	case raw[0] == '"':
		if text, ok := jsonscan.Unquote(raw); ok {
			return readText(t, text)
		}
	case t.Kind == datafile.String:
		if utf8.Valid(raw) {
			return datafile.Cell{Valid: true, Bytes: raw}
		}
	case t.Kind == datafile.Bool && raw[0] == 't':
		return datafile.Cell{Valid: true, Int: 1}
	case t.Kind == datafile.Bool && raw[0] == 'f':
		return datafile.Cell{Valid: true}
	case jsonscan.IsNumber(raw):
		return readNumber(t, raw)
	}
	return lost
}

// readText converts the text of a JSON string, which may also hold a number or a boolean.
func readText(t *Type, text []byte) datafile.Cell {
	switch t.Kind {
	case datafile.String:
		return datafile.Cell{Valid: true, Bytes: text}
	case datafile.Binary:
		b, err := base64.StdEncoding.AppendDecode(nil, text)
		return datafile.Cell{Valid: err == nil, Lost: err != nil, Bytes: b}
	case datafile.UUID:
		return uuidCell(text)
	case datafile.Date:
		return parseDate(text)
	case datafile.Timestamp, datafile.LocalTimestamp:
		return ParseTimestamp(text)
	}
	if raw := jsonscan.Value(text); raw != nil && raw[0] != '"' {
		return readPrimitive(t, raw)
	}
	return lost
}

// readNumber converts a JSON number to a cell of a type. For a Date, the number counts days since the epoch. For a
// timestamp it is lost, because its unit is unknown.
func readNumber(t *Type, raw []byte) (c datafile.Cell) {
	switch t.Kind {
	case datafile.Decimal:
		c = parseDecimal(raw, t.Precision, t.Scale)
		if !c.Valid && t.takesComputed {
			return parseComputed(raw, t.Precision, t.Scale)
		}
		return c
	case datafile.Float:
		f, _ := strconv.ParseFloat(string(raw), 32) // infinite when out of range
		setFloat(&c, f)
		return c
	case datafile.Double:
		f, _ := strconv.ParseFloat(string(raw), 64)
		setFloat(&c, f)
		return c
	case datafile.Int, datafile.Long, datafile.Date:
		c = parseDecimal(raw, datafile.MaxPrecision, 0)
	}

	switch {
	case !c.Valid || c.High != c.Int>>63, t.Kind == datafile.Int && (c.Int < math.MinInt32 || c.Int > math.MaxInt32):
		return lost
	case t.Kind == datafile.Date:
		return dateCell(c.Int)
	}
	return datafile.Cell{Valid: true, Int: c.Int}
}
