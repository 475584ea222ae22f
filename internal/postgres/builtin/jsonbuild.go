package builtin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the functions that make and change json and jsonb. A jsonb may have its keys in any order and more than
// once, so both types are built alike.

func init() { register(jsonBuilders) }

func jsonBuilders() (entries []Entry) {
	convert := func(c *Call) (string, error) { return c.toJSON(c.Args[0]), nil }
	for _, name := range []string{"json", "jsonb"} {
		entries = append(entries, forEach(name,
			Entry{"to_" + name + "(anyelement) T", convert},
			Entry{name + "_build_array() T", buildArray},
			Entry{"nullable " + name + "_build_array(any...) T", buildArray},
			Entry{name + "_build_object() T", buildObject},
			Entry{"nullable " + name + "_build_object(any...) T", buildObject},
			Entry{name + "_object(text[]) T", pairedObject},
			Entry{name + "_object(text[], text[]) T", zippedObject},
			Entry{"aggregate " + name + "_agg(anyelement) T", collectArray},
			Entry{"aggregate " + name + "_object_agg(any, any) T", collectObject},
		)...)
	}

	return append(entries, []Entry{
		{"row_to_json(record) json", convert},
		{"array_to_json(anyarray) json", convert},
		{"row_to_json(record, bool) json", inLines},
		{"array_to_json(anyarray, bool) json", inLines},
		{"json_strip_nulls(json) json", stripNulls},
		{"||(jsonb, jsonb) jsonb", concatenateJSON},
		{"-(jsonb, text) jsonb", func(c *Call) (string, error) {
			return withoutKeys(c.Args[0].SQL, c.Expand("CASE WHEN $2 IS NOT NULL THEN [$2] END")), nil
		}},
		{"-(jsonb, text[]) jsonb", func(c *Call) (string, error) { return withoutKeys(c.Args[0].SQL, c.Args[1].SQL), nil }},
		{"-(jsonb, int4) jsonb", func(c *Call) (string, error) {
			return Expand(`CASE WHEN $2 IS NOT NULL THEN '[' || array_to_string(list_filter($1, lambda element, i: i - 1 NOT IN ($2, len($1) + $2)
				OR (i - 1 <> $2 AND $2 >= 0)), ',') || ']' END`, jsonElements(c.Args[0]), c.Args[1].SQL), nil
		}},
		{"jsonb_strip_nulls(jsonb) jsonb", func(c *Call) (string, error) {
			stripping := printing
			stripping.container = func(isObject, parts string) string {
				return printing.container(isObject, fmt.Sprintf("list_filter(%s, lambda part: NOT (%s AND ends_with(part, ': null')))", parts, isObject))
			}
			return rewrite(c.Args[0].SQL, stripping), nil
		}},
	}...)
}

// toJSON returns a value as a part of the call's result. It is NULL for NULL.
func (c *Call) toJSON(v Value) string {
	switch t := v.Type; {
	case t.Is(types.JSON, types.JSONB):
		return c.As(v, c.Result).SQL
	case t.Is(types.Bool):
		return c.As(v, types.Text).SQL
	case t.Element != nil:
		elements := Each(v.SQL, func(element string) string { return c.orNull(Value{SQL: element, Type: *t.Element}) })
		return "('[' || array_to_string(" + elements + ", ',') || ']')"
	case len(t.Fields) > 0:
		return overFields(v, func(fields []Value) string {
			members := make([]string, len(fields))
			for i, field := range fields {
				members[i] = Quote(quoteKey(t.Fields[i].Name)+":") + " || " + c.orNull(field)
			}
			return "'{' || concat_ws(',', " + strings.Join(members, ", ") + ") || '}'"
		})
	}

	text := c.scalarText(v)
	switch {
	case v.Type.Is(types.Float4, types.Float8):
		return Expand(`CASE WHEN regexp_matches($1, '\d') THEN $1 ELSE '"' || $1 || '"' END`, text)
	case v.Type.Is(types.Int2, types.Int4, types.Int8, types.Numeric):
		return text
	}
	return quoteJSON(text)
}

func (c *Call) orNull(v Value) string { return "coalesce(" + c.toJSON(v) + ", 'null')" }

// scalarText is Print, but writes a timestamp as XML Schema does.
func (c *Call) scalarText(v Value) string {
	if v.Type.Is(types.Bool) {
		return c.As(v, types.Text).SQL
	}

	text := c.keep(c.Print(v)).SQL
	if v.Type.Is(types.Timestamp, types.Timestamptz) {
		return fmt.Sprintf(`regexp_replace(regexp_replace(%s, ' ', 'T'), '(T[\d:.]+[-+]\d\d)( BC)?$', '\1:00\2')`, text)
	}
	return text
}

func (c *Call) part(v Value) Value {
	part := Value{SQL: c.orNull(v), Type: c.Result}
	if v.Type.Is(c.Result) {
		part.document = v.document
		part.Constant = v.Constant
	}
	return part
}

func buildArray(c *Call) (string, error) {
	built := &document{kind: '['}
	for _, arg := range c.Args {
		built.parts = append(built.parts, c.part(arg))
	}
	c.document = built
	return "'[' || concat_ws(', ', NULL" + listed(sqlOf(built.parts)) + ") || ']'", nil
}

func listed(items []string) (sql string) {
	for _, item := range items {
		sql += ", " + item
	}
	return sql
}

func (c *Call) member(key Value, value string) string {
	if key.Type.Element != nil || key.Type.Is(types.JSON, types.JSONB, types.Record) {
		c.keep(key, sqlstate.New(sqlstate.InvalidParameterValue, "key value must be scalar, not array, composite, or json"))
	}
	if key.Constant != nil && key.Type.Is(types.Text) {
		return c.Quote(quoteKey(*key.Constant)+" : ") + " || " + value
	}

	name := Expand(Check("$1 IS NULL", "22004", "a key of a JSON object cannot be null", "$1"), c.scalarText(key))
	return quoteJSON(name) + " || ' : ' || " + value
}

func buildObject(c *Call) (string, error) {
	if len(c.Args)%2 != 0 {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "argument list must have even number of elements")
	}

	built := &document{kind: '{'}
	var members []string
	for pair := range slices.Chunk(c.Args, 2) {
		part := c.part(pair[1])
		members = append(members, c.member(pair[0], part.SQL))
		if key := pair[0].Constant; key != nil && pair[0].Type.Is(types.Text) && !slices.Contains(built.keys, *key) {
			built.keys = append(built.keys, *key)
			built.parts = append(built.parts, part)
		}
	}

	if len(built.parts) == len(members) {
		c.document = built
	}
	return "'{' || concat_ws(', ', NULL" + listed(members) + ") || '}'", nil
}

// pairedObject takes an array of alternating keys and values.
func pairedObject(c *Call) (string, error) {
	return c.textObject(c.Expand("list_filter($1, lambda part, i: i % 2 = 1)"), c.Expand("list_filter($1, lambda part, i: i % 2 = 0)")), nil
}

func zippedObject(c *Call) (string, error) { return c.textObject(c.Args[0].SQL, c.Args[1].SQL), nil }

func (c *Call) textObject(keys, values string) string {
	const arraySubscriptError = "2202E"
	pairs := Check("len($1) <> len($2)", arraySubscriptError, "the numbers of keys and values differ",
		"CASE WHEN $1 IS NOT NULL AND $2 IS NOT NULL THEN list_zip($1, $2) END")
	members := Each(Expand(pairs, keys, values), func(pair string) string {
		return c.member(Value{SQL: pair + "[1]", Type: types.Text}, c.orNull(Value{SQL: pair + "[2]", Type: types.Text}))
	})
	return "'{' || array_to_string(" + members + ", ', ') || '}'"
}

// inLines converts a row or an array, and begins a line for each of its parts if the second argument is true.
func inLines(c *Call) (string, error) {
	return Let(func(v ...string) string {
		return fmt.Sprintf("CASE WHEN %s THEN left(%s, 1) || array_to_string(%s, ',' || chr(10) || ' ') || right(%[2]s, 1) WHEN NOT %[1]s THEN %[2]s END",
			v[1], v[0], jsonItems(v[0]))
	}, c.toJSON(c.Args[0]), c.Args[1].SQL), nil
}

// stripNulls drops the spaces of a json, and its members that are null. chr(1) stands for a comma until spare ones are gone.
func stripNulls(c *Call) (string, error) {
	tokens := fmt.Sprintf(`regexp_extract_all(%s, '%s(?:\s*:\s*null)?|[^\s",]+|,')`, c.Args[0].SQL, jsonString)
	kept := Each(tokens, func(token string) string {
		return fmt.Sprintf(`CASE WHEN %s = ',' THEN chr(1) WHEN NOT starts_with(%[1]s, '"') THEN %[1]s WHEN ends_with(%[1]s, '"') THEN %s ELSE '' END`,
			token, quoteJSON("json_extract_string("+token+", '$')"))
	})
	return `regexp_replace(regexp_replace(array_to_string(` + kept + `, ''), '(\{)\x01+|\x01+(\})', '\1\2', 'g'), '\x01+', ',', 'g')`, nil
}

func collectArray(c *Call) (string, error) {
	t := c.Args[0].Type
	separator := "', '"
	elements := Each(c.Aggregate("list", "$1"), func(element string) string { return c.orNull(Value{SQL: element, Type: t}) })
	if t.Element != nil || t.Is(types.Record) { // PostgreSQL begins a line for each of these.
		elements = "list_transform(" + elements + ", lambda element, i: CASE WHEN i > 1 AND element <> 'null' THEN chr(10) || ' ' ELSE '' END || element)"
	}
	return "'[' || array_to_string(" + elements + ", " + separator + ") || ']'", nil
}

func collectObject(c *Call) (string, error) {
	members := Each(c.Aggregate("list", "{'k': $1, 'v': $2}"), func(pair string) string {
		return c.member(Value{SQL: pair + "['k']", Type: c.Args[0].Type}, c.orNull(Value{SQL: pair + "['v']", Type: c.Args[1].Type}))
	})
	return "'{ ' || array_to_string(" + members + ", ', ') || ' }'", nil
}

// content is a template for what stands between the brackets of a container, or NULL if it is empty.
const content = "nullif(trim($1[2:-2], " + jsonSpaces + "), '')"

// concatenateJSON merges two objects. Any other value counts as an array of one, unless it is an array.
func concatenateJSON(c *Call) (string, error) {
	return Let(func(v ...string) string {
		const element = "CASE WHEN starts_with($1, '[') THEN " + content + " ELSE $1 END"
		return Expand(`CASE WHEN $1 IS NULL OR $2 IS NULL THEN NULL
			WHEN starts_with($1, '{') AND starts_with($2, '{') THEN '{' || concat_ws(',', $3, $4) || '}'
			ELSE '[' || concat_ws(',', $5, $6) || ']' END`,
			v[0], v[1], Expand(content, v[0]), Expand(content, v[1]), Expand(element, v[0]), Expand(element, v[1]))
	}, sqlOf(c.Args)...), nil
}

func checkContainer(document, body string) string {
	return Check("NOT "+isContainer(document), sqlstate.InvalidParameterValue, "cannot change a part of a scalar", body)
}

// withoutKeys drops an object's members, or an array's strings.
func withoutKeys(document, keys string) string {
	return Let(func(v ...string) string {
		kept := fmt.Sprintf(`list_filter(%s, lambda item: CASE WHEN starts_with(item, '"') THEN NOT list_contains(%s, %s) ELSE true END)`,
			jsonItems(v[0]), v[1], memberKey("item"))
		changed := fmt.Sprintf("left(%s, 1) || array_to_string(%s, ',') || right(%[1]s, 1)", v[0], kept)
		return "CASE WHEN " + v[1] + " IS NOT NULL THEN " + checkContainer(v[0], changed) + " END"
	}, document, keys)
}
