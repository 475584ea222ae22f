package builtin

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/sqltype"
)

// document has what is known about a json or a jsonb besides its text. With it, a chain such as a->'b'->>'c' reads its
// root only once.
type document struct {
	// The value lies at steps below root, or below column if that is not nil.
	root   string
	column *NestedColumn
	steps  []string
	cell   cell // of a column, with the same value; it may have no shape

	// originals are set only for the text that ->> has returned. They are the same number or boolean in a column's cell.
	originals []Value

	// The value has been built from parts, if kind is '{' or '['.
	kind  byte
	keys  []string
	parts []Value
}

// NestedColumn is a table's column of structs, maps, or lists of those.
//
// A struct has forgotten which keys a record had, and how it spelled its names, numbers and times. So the column's jsonb
// comes from the record's own JSON. Only a row without that has its cell as its JSON.
type NestedColumn struct {
	Cell string // SQL
	Type sqltype.Type

	Record string // SQL for the bytes of the record's value, or "" if no record has the column's JSON
	Field  string // of that value
	// HasTwin means that another column has a field whose name differs only in case.
	HasTwin bool
	// HasSchemas means that some records have a schema, and may be no JSON, or have an envelope.
	HasSchemas bool
	// IsInRecords means that no row needs its cell, which may lack values that do not fit its type.
	IsInRecords bool
	Shape       *Shape // nil if the cells prove nothing
}

// Value returns the column as jsonb.
func (n *NestedColumn) Value() Value {
	d := &document{column: n}
	if n.Shape != nil {
		shape := *n.Shape
		shape.MayBeNull = false // A field that is null makes its column NULL.
		d.cell = cell{n.Cell, &shape}
	}
	return d.value(types.JSONB)
}

// at returns the value one step below another.
func (v Value) at(step string) Value {
	below := document{root: v.text()}
	if d := v.document; d != nil && d.kind == 0 {
		below = *d
	}
	below.steps = append(slices.Clip(below.steps), step)
	below.cell = below.cell.at(step)
	return below.value(v.Type)
}

// text returns a json's or a jsonb's text without spaces around it.
func (v Value) text() string {
	if v.Type.Is(types.JSON) {
		return "trim(" + v.SQL + ", " + jsonSpaces + ")"
	}
	return v.SQL
}

func (d *document) value(t types.Type) Value {
	v := Value{Type: t, document: d}
	switch {
	case d.cell.hasText() && !d.cell.MayBeNull:
		v.SQL = d.cell.json()
		return v
	case d.column != nil:
		v.SQL = d.column.read(d.steps)
	case t.Is(types.JSON):
		v.SQL = follow(d.root, stepList(d.steps))
	default:
		v.SQL = lookUp(d.root, d.steps)
	}

	if d.cell.hasText() {
		v.SQL = "coalesce(" + d.cell.json() + ", " + v.SQL + ")"
	}
	return v
}

func stepList(steps []string) string {
	quoted := make([]string, len(steps))
	for i, step := range steps {
		quoted[i] = Quote(step)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// respelledNumber matches a number that DuckDB may write in another way, and some other texts.
const respelledNumber = `[\[:,]\s*-?\d+(\.\d+0\b|[.\d]*[eE]|[.\d]{16})`

// lookUp is follow for constant steps of a jsonb. It is faster for the documents that DuckDB reads rightly.
func lookUp(root string, steps []string) string {
	if len(steps) == 0 {
		return root
	}

	// A pointer would take a number for a key and for an index alike.
	for i, step := range slices.Backward(steps) {
		if _, err := strconv.Atoi(strings.TrimSpace(step[1:])); err == nil || step[1:] == "-" {
			return lookUp(follow(root, stepList(steps[:i+1])), steps[i+1:])
		}
	}

	pointer := ""
	var repeats []string
	for _, step := range steps {
		key := step[1:]
		pointer += "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
		quoted := regexp.QuoteMeta(quoteKey(key))
		repeats = append(repeats, quoted+`\s*:(?s:.*)`+quoted+`\s*:`)
	}

	// Each CASE gives NULL for a document that needs follow, and an empty text for one without the value.
	return Let(func(v ...string) string {
		found := Expand(`CASE WHEN starts_with($2, '"') OR NOT regexp_matches($2, '(^|[\[:,])-?\d+[.eE]') THEN $2
			WHEN NOT `+isContainer("$2")+` THEN nullif(regexp_extract(split_part($1, $3, 2), '^\s*:\s*([-+.\deE]+)', 1), '')
			WHEN contains($1, $3 || ':' || $2) THEN $2
			WHEN NOT regexp_matches($1, '`+respelledNumber+`') THEN $2 END`,
			v[0], fmt.Sprintf("coalesce(CAST(json_extract(%s, %s) AS VARCHAR), '')", v[0], Quote(pointer)), Quote(quoteKey(steps[len(steps)-1][1:])))
		return nullIf(fmt.Sprintf("coalesce(CASE WHEN NOT regexp_matches(%s, %s) THEN %s END, %s)",
			v[0], Quote(strings.Join(repeats, "|")), found, follow(v[0], stepList(steps))), "''")
	}, root)
}

// nullIf is DuckDB's macro of that name, which would compute the value twice.
func nullIf(value, other string) string {
	return Expand("CASE WHEN $1 <> $2 THEN $1 END", value, other)
}

func quoteKey(key string) string { return string(types.Document{Kind: '"', Text: key}.Append(nil)) }

// read returns the JSON at some steps below the column.
func (n *NestedColumn) read(steps []string) string {
	cell, t, rest := n.descend(steps)
	fromCell := "CAST(" + t.ToDocument(cell) + " AS VARCHAR)"
	if len(rest) < len(steps) {
		fromCell = fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN coalesce(%s, 'null') END", n.parentOf(steps[:len(steps)-len(rest)]), fromCell)
	}
	switch {
	case len(rest) > 0 && t.Name != "LIST" && t.Name != "MAP":
		fromCell = "NULL"
	case len(rest) > 0:
		fromCell = lookUp(fromCell, rest)
	}
	if n.Record == "" {
		return fmt.Sprintf("(CASE WHEN %s IS NOT NULL THEN CAST(%s AS VARCHAR) END)", n.Cell, fromCell)
	}

	// A field whose name differs only in case fills the same column.
	name := quoteKey(n.Field)
	respelled := fmt.Sprintf("regexp_replace(ltrim($1, chr(65279) || %s), %s, %s)",
		jsonSpaces, Quote(`(?i)`+regexp.QuoteMeta(name)+`\s*:`), Quote(strings.ReplaceAll(name, `\`, `\\`)+":"))
	otherCase := "WHEN NOT contains($1, " + Quote(name) + ") THEN " + respelled
	if n.HasTwin {
		otherCase = ""
	}
	record := Expand("CASE "+otherCase+" WHEN starts_with($1, '{') THEN $1 ELSE ltrim($1, chr(65279) || "+jsonSpaces+") END",
		"decode("+n.Record+", 'replace')")

	fromRecord := lookUp(record, slices.Concat([]string{keyStep + n.Field}, steps))
	hasJSON := "octet_length(" + n.Record + ") > 0" // A value that has been dropped is empty.
	switch {
	case n.IsInRecords && len(steps) == 0:
		return "(CASE WHEN " + hasJSON + " THEN " + nullIf(fromRecord, "'null'") + " END)"
	case n.IsInRecords:
		return "(CASE WHEN " + hasJSON + " THEN " + fromRecord + " END)"
	}

	if n.HasSchemas {
		hasJSON = Expand("CASE WHEN starts_with($1, '{') AND json_valid($1) THEN list_contains(json_keys($1), "+Quote(n.Field)+") END", record)
	}
	return fmt.Sprintf("(CASE WHEN %s IS NULL THEN NULL WHEN %s THEN %s ELSE %s END)", n.Cell, hasJSON, fromRecord, fromCell)
}

// descend follows steps through the structs of the column's cell, and returns those that lead on from there.
func (n *NestedColumn) descend(steps []string) (cell string, t sqltype.Type, rest []string) {
	cell = n.Cell
	t = n.Type
	for i, step := range steps {
		index := slices.IndexFunc(t.Children, func(child sqltype.Type) bool { return child.Field == step[1:] })
		if t.Name != "STRUCT" || index < 0 || step[:1] == indexStep {
			return cell, t, steps[i:]
		}
		cell = fmt.Sprintf("struct_extract(%s, %s)", cell, Quote(step[1:]))
		t = t.Children[index]
	}
	return cell, t, nil
}

func (n *NestedColumn) parentOf(steps []string) string {
	cell, _, _ := n.descend(steps[:len(steps)-1])
	return cell
}

// originalFor returns the cell that a text was read from, if a cast of that gives the same as a cast of the text.
func (v Value) originalFor(to types.Type) (_ Value, ok bool) {
	if v.document == nil {
		return Value{}, false
	}

	for _, original := range v.document.originals {
		widens := original.Type.Is(types.Int4, types.Int8) && to.Is(types.Int2, types.Int4, types.Int8, types.Numeric, types.Float8)
		if widens || original.Type.Is(to) {
			return original, true
		}
	}
	return Value{}, false
}

// isScalar reports whether a json or a jsonb is known to be no array and no object.
func (v Value) isScalar() bool {
	if v.Constant != nil {
		return !strings.ContainsAny(*v.Constant, "[{")
	}
	if c, isKnown := v.known(); isKnown && !c.Type.Is(types.JSONB) {
		return true
	}
	if v.document == nil || v.document.column == nil {
		return false
	}

	_, t, rest := v.document.column.descend(v.document.steps)
	return len(rest) == 0 && len(t.Children) == 0 && v.document.column.Record == ""
}

// Presence returns SQL that is NULL where a value is, and that may be cheaper.
func Presence(v Value) string {
	if c, isKnown := v.known(); isKnown && !c.MayBeNull {
		return c.sql
	}
	return v.magnitude().SQL
}
