package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the conversions of json and jsonb, and the functions that read them.

func init() {
	registerTypes(jsonBehaviors, jsonCasts)
	register(jsonReaders)
}

func jsonBehaviors() map[string]behavior {
	return map[string]behavior{
		"json": {read: readJSON(types.JSON), parse: SQL(checkJSON("$1")), print: SQL("$1")},
		"jsonb": {
			read: readJSON(types.JSONB), parse: SQL(checkJSON(toJSONB)), key: jsonbKey,
			print: func(c *Call) (string, error) { return printJSONB(c.Args[0]), nil },
		},
		"jsonpath": {read: func(e *Env, text string) (string, error) { return e.Quote(text), nil }},
	}
}

var (
	errZeroEscape = sqlstate.New("22P05", `unsupported Unicode escape sequence: \u0000 cannot be converted to text`)

	toJSONB = Check(`regexp_matches($1, '(^|[^\\])(\\\\)*\\u0000')`, errZeroEscape.Code, errZeroEscape.Message, "trim($1, "+jsonSpaces+")")
)

func readJSON(t types.Type) func(*Env, string) (string, error) {
	return func(e *Env, text string) (string, error) {
		document, err := types.ParseJSONB([]byte(text))
		switch {
		case err != nil:
			return "", sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type json").WithHint(fmt.Sprintf("%.200v", err))
		case t.Is(types.JSON):
			return e.Quote(text), nil
		case strings.Contains(strings.ReplaceAll(text, `\\`, ""), `\u0000`):
			return "", errZeroEscape
		}
		return e.Quote(string(document.Append(nil))), nil
	}
}

func jsonCasts() []CastEntry {
	mismatch := func(c *Call, isRight, body string) string {
		message := "'cannot cast jsonb ' || " + jsonTypeOf + " || ' to type " + c.Result.SQLName + "'"
		return CheckWith("NOT "+isRight, sqlstate.InvalidParameterValue, message, body)
	}
	return []CastEntry{
		{"json", "jsonb", Assignment, SQL(toJSONB)},
		{"jsonb", "json", Assignment, func(c *Call) (string, error) { return printJSONB(c.Args[0]), nil }},
		{"jsonb", "bool", Explicit, func(c *Call) (string, error) {
			return c.Expand(mismatch(c, "$1 IN ('true', 'false')", "$1 = 'true'")), nil
		}},
		{"jsonb", "int2 int4 int8 float4 float8 numeric", Explicit, func(c *Call) (string, error) {
			if scalars, ok := c.scalars(c.Args); ok && scalars[0].Type.Category == 'N' {
				return c.Return(c.As(c.As(scalars[0], types.Numeric), c.Result))
			}
			number := Expand(mismatch(c, `regexp_matches($1, '^[-\d]')`, "$1"), c.Args[0].SQL)
			return c.As(Value{SQL: plainJSONNumber(number), Type: types.Numeric}, c.Result).SQL, nil
		}},
	}
}

func printJSONB(v Value) string {
	if v.Constant != nil {
		return v.SQL
	}
	return rewrite(v.SQL, printing)
}

func jsonbKey(v Value) string {
	return Let(func(j ...string) string {
		if v.isScalar() {
			return sorting.scalar(j[0])
		}
		// PostgreSQL sorts an empty array before all else, unless it lies within another value.
		return fmt.Sprintf(`CASE WHEN regexp_full_match(%s, '\[\s*\]') THEN '' WHEN %s THEN %s ELSE %s END`,
			j[0], isContainer(j[0]), rewrite(j[0], sorting), sorting.scalar(j[0]))
	}, v.SQL)
}

const jsonTypeOf = `CASE left($1, 1) WHEN '{' THEN 'object' WHEN '[' THEN 'array' WHEN '"' THEN 'string' WHEN 'n' THEN 'null' ` +
	`WHEN 't' THEN 'boolean' WHEN 'f' THEN 'boolean' ELSE CASE WHEN $1 IS NOT NULL THEN 'number' END END`

// jsonText returns what ->> makes of a value: a string without its quotes, and NULL for null.
func jsonText(v Value) string {
	return Let(func(j ...string) string {
		other := j[0]
		if v.Type.Is(types.JSONB) {
			other = fmt.Sprintf("CASE WHEN %s IN ('true', 'false') THEN %[1]s ELSE %s END", j[0], plainJSONNumber(j[0]))
			if !v.isScalar() {
				other = fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", isContainer(j[0]), rewrite(j[0], printing), other)
			}
		}
		return fmt.Sprintf(`CASE WHEN starts_with(%s, '"') THEN json_extract_string(%[1]s, '$') WHEN %[1]s <> 'null' THEN %s END`, j[0], other)
	}, v.SQL)
}

func jsonReaders() (entries []Entry) {
	for _, name := range []string{"json", "jsonb"} {
		both := []Entry{
			{"->(T, text) T", stepping(keyStep)},
			{"->(T, int4) T", stepping(indexStep)},
			{"#>(T, text[]) T", atPath},
			{name + "_extract_path(T, text...) T", stepping(eitherStep)},
			{"->>(T, text) text", asText(stepping(keyStep))},
			{"->>(T, int4) text", asText(stepping(indexStep))},
			{"#>>(T, text[]) text", asText(atPath)},
			{name + "_extract_path_text(T, text...) text", asText(stepping(eitherStep))},

			{name + "_typeof(T) text", func(c *Call) (string, error) { return Expand(jsonTypeOf, c.Args[0].text()), nil }},
			{name + "_array_length(T) int4", func(c *Call) (string, error) {
				if array, ok := c.Args[0].known(); ok && array.IsArray && !array.MayBeNull {
					return "CAST(len(" + array.sql + ") AS INTEGER)", nil
				}
				return "CAST(json_array_length(" + needing('[', c.Args[0]) + ") AS INTEGER)", nil
			}},
			{"set " + name + "_array_elements(T) (value T)", func(c *Call) (string, error) {
				if array, ok := c.Args[0].known(); ok && array.IsArray && array.hasText() && !array.MayBeNull && !array.Element.MayBeNull {
					c.elementsOf = &array
				}
				return jsonElements(c.Args[0]), nil
			}},
			{"set " + name + "_array_elements_text(T) (value text)", func(c *Call) (string, error) {
				return Each(jsonElements(c.Args[0]), func(element string) string { return jsonText(Value{SQL: element, Type: c.Args[0].Type}) }), nil
			}},
			{"set " + name + "_object_keys(T) text", func(c *Call) (string, error) {
				return Each(jsonMembers(c.Args[0]), func(member string) string { return member + "['f1']" }), nil
			}},
			{"set " + name + "_each(T) (key text, value T)", func(c *Call) (string, error) { return jsonMembers(c.Args[0]), nil }},
			{"set " + name + "_each_text(T) (key text, value text)", func(c *Call) (string, error) {
				return Each(jsonMembers(c.Args[0]), func(member string) string {
					return fmt.Sprintf("{'f1': %s['f1'], 'f2': %s}", member, jsonText(Value{SQL: member + "['f2']", Type: c.Args[0].Type}))
				}), nil
			}},
		}
		entries = append(entries, forEach(name, both...)...)
	}

	return append(entries, []Entry{
		{"?(jsonb, text) bool", hasKey},
		{"jsonb_exists(jsonb, text) bool", hasKey},
		{"?|(jsonb, text[]) bool", hasKeys("list_has_any")},
		{"jsonb_exists_any(jsonb, text[]) bool", hasKeys("list_has_any")},
		{"?&(jsonb, text[]) bool", hasKeys("list_has_all")},
		{"jsonb_exists_all(jsonb, text[]) bool", hasKeys("list_has_all")},
		{"@>(jsonb, jsonb) bool", containsSecond},
		{"jsonb_contains(jsonb, jsonb) bool", containsSecond},
		{"<@(jsonb, jsonb) bool", func(c *Call) (string, error) { return c.contains(c.Args[1], c.Args[0]), nil }},
		{"jsonb_pretty(jsonb) text", func(c *Call) (string, error) {
			indented := printing
			indented.container = func(isObject, parts string) string {
				lines := Expand("array_to_string(list_transform($1, lambda part: replace(chr(10) || part, chr(10), chr(10) || '    ')), ',')", parts)
				return enclose(isObject, lines+" || chr(10)")
			}
			return rewrite(c.Args[0].SQL, indented), nil
		}},
	}...)
}

// stepping returns the emitter that takes each argument after the first for a step.
func stepping(kind string) Emitter {
	return func(c *Call) (string, error) {
		v := c.Args[0]
		for _, step := range c.Args[1:] {
			// In jsonb, a scalar counts as an array of one for ->.
			if known, isKnown := v.known(); kind == indexStep && v.Type.Is(types.JSONB) && (!isKnown || !known.IsArray || known.MayBeNull) {
				v = Value{SQL: Expand("CASE WHEN "+isContainer("$1")+" THEN $1 ELSE '[' || $1 || ']' END", v.SQL), Type: v.Type}
			}

			if step.Constant != nil {
				v = v.at(kind + *step.Constant)
			} else {
				v = Value{SQL: follow(v.text(), fmt.Sprintf("['%s' || CAST(%s AS VARCHAR)]", kind, step.SQL)), Type: v.Type}
			}
		}
		return c.Return(v)
	}
}

// constantTexts returns the elements of a constant array without NULLs.
func constantTexts(array Value) (texts []string, ok bool) {
	if array.Constant == nil {
		return nil, false
	}
	elements, err := types.SplitTextArray(*array.Constant)
	for _, element := range elements {
		texts = append(texts, string(element))
	}
	return texts, err == nil && !slices.ContainsFunc(elements, func(element []byte) bool { return element == nil })
}

func atPath(c *Call) (string, error) {
	v := c.Args[0]
	path, isConstant := constantTexts(c.Args[1])
	if !isConstant {
		steps := Each(c.Args[1].SQL, func(step string) string { return "'" + eitherStep + "' || " + step })
		return c.Return(Value{SQL: follow(v.text(), steps), Type: v.Type})
	}

	v.SQL = v.text()
	for _, step := range path {
		v = v.at(eitherStep + step)
	}
	return c.Return(v)
}

func asText(find Emitter) Emitter {
	return func(c *Call) (string, error) {
		sql, err := find(c)
		found := Value{SQL: sql, Type: c.Result, document: c.document}
		c.Result = types.Text
		c.document = nil

		if cell, isKnown := found.known(); isKnown && cell.Type.Is(types.Float8) { // A jsonb has no -0.
			c.document = &document{originals: []Value{{SQL: "(" + cell.sql + " + 0e0)", Type: types.Float8}}}
		}

		scalar, isScalar := c.scalar(found)
		if !isScalar {
			return jsonText(found), err
		}
		c.document = cmp.Or(c.document, &document{})
		c.document.originals = append(c.document.originals, scalar)
		return c.As(scalar, types.Text).SQL, err
	}
}

// needing returns a document's text, and fails unless it begins with a bracket.
func needing(bracket byte, v Value) string {
	expected := map[byte]string{'[': "an array", '{': "an object"}[bracket]
	return Expand(CheckWith(fmt.Sprintf("NOT starts_with($1, '%c')", bracket), sqlstate.InvalidParameterValue,
		"'the JSON value must be "+expected+", and its type is ' || "+jsonTypeOf, "$1"), v.text())
}

func jsonElements(array Value) string {
	if c, isKnown := array.known(); isKnown && c.IsArray && c.hasText() && !c.MayBeNull {
		return c.elements()
	}
	return jsonItems(needing('[', array))
}

// jsonMembers lists the keys and values of an object as records. Those of a jsonb are in its order, each key once.
func jsonMembers(object Value) string {
	members := Each(jsonItems(needing('{', object)), func(member string) string {
		return fmt.Sprintf("{'f1': %s, 'f2': %s}", memberKey(member), memberValue(member))
	})
	if object.Type.Is(types.JSON) {
		return members
	}

	sorted := "list_sort(list_transform(" + members + ", lambda m, i: {'n': strlen(m['f1']), 'k': m['f1'], 'i': -i, 'm': m}))"
	return Expand("list_transform(list_filter($1, lambda m, i: i = 1 OR m['k'] <> $1[i - 1]['k']), lambda m: m['m'])", sorted)
}

// jsonKeys lists what ? finds: an object's keys, an array's strings, or a string itself.
const jsonKeys = `CASE WHEN starts_with($1, '{') THEN json_keys($1) ELSE list_transform(list_filter(
	json_extract(CASE WHEN starts_with($1, '[') THEN $1 ELSE '[' || $1 || ']' END, '$[*]'),
	lambda element: json_type(element) = 'VARCHAR'), lambda element: json_extract_string(element, '$')) END`

func hasKey(c *Call) (string, error) {
	if object, isKnown := c.Args[0].known(); isKnown && object.IsObject && !object.MayBeNull && c.Args[1].Constant != nil {
		if member := object.at(keyStep + *c.Args[1].Constant); member.Shape != nil && !member.MayBeNull {
			return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %s IS NOT NULL END", object.sql, member.sql), nil
		}
	}
	return fmt.Sprintf("list_contains(%s, %s)", Expand(jsonKeys, c.Args[0].SQL), c.Args[1].SQL), nil
}

func hasKeys(function string) Emitter {
	return func(c *Call) (string, error) {
		return fmt.Sprintf("%s(%s, %s)", function, Expand(jsonKeys, c.Args[0].SQL), c.Args[1].SQL), nil
	}
}

func containsSecond(c *Call) (string, error) { return c.contains(c.Args[0], c.Args[1]), nil }

// contains is the operator @>. It follows the structure of the pattern as far as that is known.
func (c *Call) contains(v, pattern Value) string {
	if c.structure(pattern) == nil { // An array contains each of its scalars.
		const wrapped = "CASE WHEN starts_with($1, '[') AND NOT left($2, 1) IN ('{', '[') THEN '[' || $2 || ']' ELSE $2 END"
		depth := maxPatternDepth
		if pattern.isScalar() {
			depth = 1
		}
		return Let(func(j ...string) string {
			test := matchesAny(j[0], Expand(wrapped, j...), depth)
			return fmt.Sprintf("CASE WHEN %s IS NOT NULL AND %s IS NOT NULL THEN coalesce(%s, false) END", j[0], j[1], test)
		}, v.SQL, pattern.SQL)
	}

	test := c.matches(v, pattern)
	return fmt.Sprintf("CASE WHEN %s IS NOT NULL AND %s IS NOT NULL THEN coalesce(%s, false) END", Presence(v), pattern.SQL, test)
}

// structure returns the parts of a constant or a built container, or else nil.
func (c *Call) structure(v Value) *document {
	if v.Constant == nil {
		if v.document != nil && v.document.kind != 0 {
			return v.document
		}
		return nil
	}

	parsed, _ := types.ParseJSONB([]byte(*v.Constant)) // It has been read before.
	if parsed.Kind != '{' && parsed.Kind != '[' {
		return nil
	}
	d := &document{kind: byte(parsed.Kind)}
	for _, part := range parsed.Parts {
		d.keys = append(d.keys, part.Key)
		d.parts = append(d.parts, c.keep(c.Literal(string(part.Append(nil)), types.JSONB)))
	}
	return d
}

// matches may return NULL for false.
func (c *Call) matches(v, pattern Value) string {
	d := c.structure(pattern)
	if d == nil {
		one, isScalar := c.scalar(v)
		other, isOtherScalar := c.scalar(pattern)
		if isScalar && isOtherScalar && pattern.Constant != nil && one.Type.Category == other.Type.Category {
			return c.Apply("=", one, other).SQL
		}

		if pattern.isScalar() {
			return matchesAny(v.SQL, pattern.SQL, 0)
		}
		return matchesAny(v.SQL, pattern.SQL, maxPatternDepth)
	}

	// A key that is found implies an object.
	var tests []string
	if known, isKnown := v.known(); isKnown && known.IsArray && d.kind == '[' {
		tests = append(tests, known.sql+" IS NOT NULL")
	} else if d.kind == '[' || len(d.parts) == 0 {
		tests = append(tests, fmt.Sprintf("starts_with(%s, '%c')", v.SQL, d.kind))
	}
	for i, part := range d.parts {
		if d.kind == '{' {
			tests = append(tests, c.matches(v.at(keyStep+d.keys[i]), part))
		} else {
			tests = append(tests, c.hasElement(v, part))
		}
		c.keep(Value{}, c.Spend(tests[len(tests)-1]))
		if c.err != nil {
			return "NULL"
		}
	}
	return "(" + strings.Join(tests, " AND ") + ")"
}

// maxPatternDepth is the nesting up to which @> follows a pattern whose structure is not known.
const maxPatternDepth = 2

// matchesAny is matches for such a pattern. It fails if it meets a container below depth levels.
func matchesAny(document, pattern string, depth int) string {
	return Let(func(j ...string) string {
		refusal := Unsupported("@> and <@ with a contained value from a column that is nested more than %d levels deep", maxPatternDepth)
		containers := Check(isContainer(j[1]), refusal.Code, refusal.Message, "false")
		if depth > 0 {
			containers = Let(func(parts ...string) string {
				found := Each(parts[1], func(wanted string) string {
					results := Each(parts[0], func(part string) string {
						return fmt.Sprintf("CASE WHEN %s['f1'] = %s['f1'] THEN %s END", part, wanted, matchesAny(part+"['f2']", wanted+"['f2']", depth-1))
					})
					return "list_contains(" + results + ", true)"
				})
				return "NOT list_contains(" + found + ", false)"
			}, keyedParts(j[0]), keyedParts(j[1]))
		}
		return fmt.Sprintf("CASE WHEN NOT %s AND NOT %s THEN %s = %s WHEN left(%s, 1) = left(%s, 1) THEN %s END",
			isContainer(j[0]), isContainer(j[1]), sorting.scalar(j[0]), sorting.scalar(j[1]), j[0], j[1], containers)
	}, document, pattern)
}

// keyedParts lists an object's members, or an array's elements as members with one key.
func keyedParts(container string) string {
	elements := Each(jsonItems(container), func(element string) string { return "{'f1': '', 'f2': " + element + "}" })
	return fmt.Sprintf("CASE WHEN starts_with(%s, '{') THEN %s ELSE %s END", container, jsonMembers(Value{SQL: container, Type: types.JSONB}), elements)
}

func (c *Call) hasElement(array, pattern Value) string {
	// The cells will do if the test reads nothing else of the elements.
	if known, isKnown := array.known(); isKnown && known.IsArray && known.Element != nil && pattern.Constant != nil {
		const unknown = "unknown_element"
		results := Each(known.sql, func(element string) string {
			return c.matches((&document{root: unknown, cell: cell{element, known.Element}}).value(types.JSONB), pattern)
		})
		if !strings.Contains(results, unknown) {
			return "list_contains(" + results + ", true)"
		}
	}

	elements := jsonItems(Expand("CASE WHEN starts_with($1, '[') THEN $1 END", array.SQL))
	return Let(func(v ...string) string {
		if c.structure(pattern) == nil && pattern.Constant == nil {
			pattern = Value{SQL: v[1], Type: pattern.Type}
		}
		results := Each(v[0], func(element string) string { return c.matches(Value{SQL: element, Type: types.JSONB}, pattern) })
		return "list_contains(" + results + ", true)"
	}, elements, pattern.SQL)
}

// Records returns the rows of jsonb_to_record, or of jsonb_to_recordset if isSet, as a list.
func (e *Env) Records(v Value, isSet bool, fields []types.Field) (Value, error) {
	objects := "[" + v.text() + "]"
	if isSet {
		objects = jsonElements(v)
	}

	c := &Call{Env: e}
	var row Value
	objects = Each(objects, func(object string) string { return needing('{', Value{SQL: object, Type: v.Type}) })
	list := Each(objects, func(object string) string {
		var names []string
		var values []Value
		for _, field := range fields {
			names = append(names, field.Name)
			values = append(values, c.fromJSON(Value{SQL: object, Type: v.Type}.at(keyStep+field.Name), field.Type))
		}
		row = Row(names, values)
		return row.SQL
	})
	return Value{SQL: list, Type: row.Type}, c.err
}

func (c *Call) fromJSON(v Value, to types.Type) Value {
	present := Value{SQL: nullIf(v.SQL, "'null'"), Type: v.Type}
	switch {
	case to.Is(types.JSON, types.JSONB):
		return c.As(present, to)
	case to.Element != nil:
		array := Value{SQL: jsonElements(present), Type: v.Type.Array()}
		return c.keep(c.mapElements(array, func(element Value) (Value, error) { return c.fromJSON(element, *to.Element), nil }))
	case to.Category == 'S' && to.Modifier != -1: // PostgreSQL would refuse a longer text, where a cast cuts it.
		isTooLong := fmt.Sprintf("length(rtrim($1, ' ')) > %d", to.Length())
		return c.As(Value{SQL: Expand(Check(isTooLong, "22001", "value too long for type "+to.SQLName, "$1"), jsonText(v)), Type: types.Text}, to)
	}
	return c.As(Value{SQL: jsonText(v), Type: types.Text}, to)
}
