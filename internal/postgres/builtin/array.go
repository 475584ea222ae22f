package builtin

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the conversions of arrays. They have one dimension, and begin at 1.

func init() { arrays = behavior{parse: parseArray, print: printArray} }

// maxListedElements is the length up to which a constant's elements stand in the SQL.
const maxListedElements = 64

var hasBounds = regexp.MustCompile(`^\s*(\[[-\d]+:|\{\s*\{)`)

// arrayLiteral is the input function of arrays. The elements have the form of Loosened.
func (e *Env) arrayLiteral(text string, element types.Type) (string, error) {
	if hasBounds.MatchString(text) {
		return "", Unsupported("arrays with more than one dimension, or with bounds")
	}
	texts, err := types.SplitTextArray(text)
	if err != nil {
		return "", sqlstate.New(sqlstate.InvalidTextRepresentation, "malformed array literal: %.200q", text)
	}
	if len(texts) > maxListedElements {
		return e.longArray(texts, element)
	}

	elements := make([]string, len(texts))
	for i, text := range texts {
		v, err := e.arrayElement(text, element)
		if err != nil {
			return "", err
		}
		elements[i] = v.SQL
	}
	return fmt.Sprintf("CAST([%s] AS %s[])", strings.Join(elements, ", "), element.DuckDB()), nil
}

func (e *Env) arrayElement(text []byte, t types.Type) (Value, error) {
	if text == nil {
		return Null(t), nil
	}

	v, err := e.Literal(string(text), t)
	if err != nil {
		return v, err
	}
	return e.Conform(v, t)
}

// longArray passes the elements as one text in JSON, and converts them in DuckDB.
func (e *Env) longArray(texts [][]byte, element types.Type) (string, error) {
	plain := make([]*string, len(texts))
	for i, text := range texts {
		if text != nil {
			plain[i] = new(string(text))
		}
	}
	list, err := json.Marshal(plain)
	if err != nil {
		return "", err
	}

	array := Value{SQL: `from_json(` + e.Variable(string(list)) + `, '["VARCHAR"]')`, Type: types.Text.Array()}
	array, err = e.Cast(array, element.Array(), Explicit)
	return array.SQL, err
}

func parseArray(c *Call) (string, error) {
	const element = `"(?:[^"\\]|\\.)*"|[^"\\{},\s\v](?:[^"\\{},]*[^"\\{},\s\v])?`
	const syntax = `(?s)[\s\v]*\{[\s\v]*(?:(?:` + element + `)[\s\v]*(?:,[\s\v]*(?:` + element + `)[\s\v]*)*)?\}[\s\v]*`
	texts := Check("NOT regexp_full_match($1, '"+syntax+"')", sqlstate.InvalidTextRepresentation, "malformed array literal",
		`list_transform(regexp_extract_all($1, '(?s)`+element+`'), lambda piece:
			CASE WHEN piece ^@ '"' THEN regexp_replace(piece[2:-2], '(?s)\\(.)', '\1', 'g') WHEN lower(piece) <> 'null' THEN piece END)`)
	return c.Return(c.As(Value{SQL: c.Expand(texts), Type: types.Text.Array()}, c.Result))
}

// printElements returns the list of the texts of an array's elements.
func (c *Call) printElements(array Value) string { return c.keep(c.mapElements(array, c.Print)).SQL }

func printArray(c *Call) (string, error) {
	const quoted = `CASE WHEN piece IS NULL THEN 'NULL' WHEN regexp_matches(piece, '^$|^(?i:null)$|["\\{},\s\v]')
		THEN '"' || regexp_replace(piece, '["\\]', '\\\0', 'g') || '"' ELSE piece END`
	return Expand("CASE WHEN $1 IS NOT NULL THEN '{' || "+joined("list_transform($1, lambda piece: "+quoted+")", "','")+" || '}' END",
		c.printElements(c.Args[0])), nil
}
