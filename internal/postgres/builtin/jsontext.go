package builtin

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// DuckDB holds a json as its text, and a jsonb as any JSON text without spaces around it. This file takes such texts apart
// with regular expressions, because DuckDB's own functions turn 1.50 into 1.5, and take the first of two equal keys.
// The functions take and return SQL.

const (
	jsonString = `"(?:[^"\\]|\\.)*"`
	jsonSpaces = `' ' || chr(9) || chr(10) || chr(13)`

	// maxJSONDepth is the nesting up to which a document can be taken apart.
	maxJSONDepth = 20
)

var errJSONDepth = Unsupported("this operation on JSON that is nested more than %d levels deep", maxJSONDepth)

// jsonContainer matches an array or an object.
var jsonContainer = strings.Repeat(`[\[{](?:[^"\[\]{}]|`+jsonString+`|`, maxJSONDepth-1) + `[\[{](?:[^"\[\]{}]|` + jsonString +
	strings.Repeat(`)*[\]}]`, maxJSONDepth)

// jsonItems lists the elements of an array, or the members of an object with their keys, as they are spelled.
func jsonItems(container string) string {
	// An item that is nested too deeply matches the last choice.
	item := `(?:` + jsonString + `\s*:\s*)?(?:` + jsonString + `|[^\s",:\[\]{}]+|` + jsonContainer + `|[\[{])`
	return Each(fmt.Sprintf("regexp_extract_all(substr(%s, 2), '%s')", container, item), func(item string) string {
		return Check("right("+item+", 1) IN ('[', '{')", errJSONDepth.Code, errJSONDepth.Message, item)
	})
}

func memberKey(member string) string {
	return fmt.Sprintf("json_extract_string(regexp_extract(%s, '^%s'), '$')", member, jsonString)
}

func memberValue(member string) string {
	return fmt.Sprintf(`regexp_replace(%s, '^%s\s*:\s*', '')`, member, jsonString)
}

// The steps of a path are texts that begin with one of these.
const (
	keyStep    = "k" // of an object
	indexStep  = "i" // of an array, from its end if it is negative
	eitherStep = "e"
)

// follow returns the value at a path, which is a list of steps.
func follow(document, steps string) string {
	next := Let(func(items ...string) string {
		hasKey := `CASE WHEN contains(member, '\') THEN ` + memberKey("member") + ` = substr(step, 2) ` +
			`ELSE starts_with(member, '"' || substr(step, 2) || '"') AND NOT contains(step, '"') END`
		member := Expand("list_filter($1, lambda member: "+hasKey+")[-1]", items[0])
		index := `CASE WHEN regexp_full_match(step, '.\s*[-+]?\d+') THEN TRY_CAST(substr(step, 2) AS INTEGER) END`
		return fmt.Sprintf("CASE WHEN starts_with(parent, '{') THEN %s ELSE %s END",
			memberValue(member), Expand("list_extract($1, $2 + CASE WHEN $2 < 0 THEN 0 ELSE 1 END)", items[0], index))
	}, jsonItems("parent"))
	return fmt.Sprintf("list_reduce(%s, lambda parent, step: CASE WHEN left(parent, 1) || left(step, 1) IN ('{k', '{e', '[i', '[e') THEN %s END, %s)",
		steps, next, document)
}

// plainJSONNumber writes a number without an exponent, and zero without a sign.
func plainJSONNumber(number string) string {
	return Let(func(v ...string) string {
		mantissa := "split_part(lower(" + v[0] + "), 'e', 1)"
		exponent := "CAST(coalesce(nullif(split_part(lower(" + v[0] + "), 'e', 2), ''), '0') AS SMALLINT)"
		plain := placePoint(Expand(digitsOf, mantissa), Expand(scaleOf+" - $2", mantissa, exponent))
		return fmt.Sprintf("CASE WHEN regexp_matches(%s, '^-0|[eE]') THEN %s ELSE %[1]s END", v[0], plain)
	}, number)
}

// rewriting says what rewrite makes of each part of a document. Its results have no braces, and no control characters.
type rewriting struct {
	scalar func(token string) string
	key    func(name string) string // stands before its value
	// container takes the list of the rewritten parts.
	container func(isObject, parts string) string
}

// These stand for braces while a document is rewritten.
const (
	openBrace  = "chr(2)"
	closeBrace = "chr(3)"
)

// rewrite builds a text from a document's parts, with each object's keys in PostgreSQL's order, and without repeated ones.
//
// SQL has no recursion within an expression. So each token is rewritten first, and each container becomes
// {Kpart<1>part}, where K says whether it is an object. Each round then replaces the containers that have no others in them.
func rewrite(document string, r rewriting) string {
	tokens := Each(fmt.Sprintf(`regexp_extract_all(%s, '%s(?:\s*:)?|[^\s",\[\]{}]+|\S')`, document, jsonString), func(token string) string {
		key := Let(func(name ...string) string {
			return fmt.Sprintf("printf('%%08d', strlen(%s)) || hex(%[1]s) || chr(4) || %s", name[0], r.key(name[0]))
		}, "json_extract_string(rtrim("+token+", ':'), '$')")
		return fmt.Sprintf("CASE %s WHEN '{' THEN '{o' WHEN '[' THEN '{a' WHEN '}' THEN '}' WHEN ']' THEN '}' WHEN ',' THEN chr(1) "+
			"ELSE CASE WHEN ends_with(%[1]s, ':') THEN %s ELSE %s END END", token, key, r.scalar(token))
	})

	const (
		parts   = "list_filter(string_split(substr(split_part(piece, '}', 1), 2), chr(1)), lambda part: part <> '')"
		sorted  = "list_sort(list_transform(" + parts + ", lambda part, i: {'k': split_part(part, chr(4), 1), 'i': -i, 'v': split_part(part, chr(4), 2)}))"
		members = "list_transform(list_filter($1, lambda m, i: i = 1 OR m['k'] <> $1[i - 1]['k']), lambda m: m['v'])"
	)
	innermost := Let(func(v ...string) string { return r.container("starts_with(piece, 'o')", v[0]) },
		"CASE WHEN starts_with(piece, 'o') THEN "+Expand(members, sorted)+" ELSE "+parts+" END")
	round := "array_to_string(list_transform(string_split(rest, '{'), lambda piece, i: CASE WHEN i = 1 THEN piece " +
		"WHEN contains(piece, '}') THEN " + innermost + " || substr(piece, instr(piece, '}') + 1) ELSE '{' || piece END), '')"

	rounds := fmt.Sprintf("list_reduce(repeat([''], %d), lambda rest, unused: CASE WHEN contains(rest, '{') THEN %s ELSE rest END, array_to_string(%s, ''))",
		maxJSONDepth+1, round, tokens)
	return Expand(Check("contains($1, '{')", errJSONDepth.Code, errJSONDepth.Message,
		"replace(replace($1, "+openBrace+", '{'), "+closeBrace+", '}')"), rounds)
}

// quoteJSON returns a text as a JSON string. PostgreSQL writes the digits of an escape in lower case.
func quoteJSON(text string) string {
	return Expand(`CASE WHEN contains($1, '\u00') THEN array_to_string(list_transform(regexp_extract_all($1, '\\u....|\\.|[^\\]+'),
		lambda piece: CASE WHEN starts_with(piece, '\u') THEN lower(piece) ELSE piece END), '') ELSE $1 END`, "CAST(to_json("+text+") AS VARCHAR)")
}

func withoutBraces(text string) string {
	return "replace(replace(" + text + ", '{', " + openBrace + "), '}', " + closeBrace + ")"
}

// printing is the rewriting that gives PostgreSQL's text of a jsonb.
var printing = rewriting{
	scalar: func(token string) string {
		return fmt.Sprintf(`CASE WHEN starts_with(%s, '"') THEN %s WHEN %[1]s IN ('true', 'false', 'null') THEN %[1]s ELSE %[3]s END`,
			token, withoutBraces(quoteJSON("json_extract_string("+token+", '$')")), plainJSONNumber(token))
	},
	key: func(name string) string { return withoutBraces(quoteJSON(name)) + " || ': '" },
	container: func(isObject, parts string) string {
		return enclose(isObject, "array_to_string("+parts+", ', ')")
	},
}

func enclose(isObject, content string) string {
	return fmt.Sprintf("CASE WHEN %s THEN %s ELSE '[' END || %s || CASE WHEN %[1]s THEN %[4]s ELSE ']' END", isObject, openBrace, content, closeBrace)
}

// sorting is the rewriting whose texts sort as PostgreSQL sorts jsonb: null, strings, numbers, booleans, arrays and
// objects, and the containers first by their sizes.
var sorting = rewriting{
	scalar: func(token string) string {
		return fmt.Sprintf(`CASE WHEN starts_with(%s, '"') THEN %s WHEN %[1]s = 'null' THEN '0' WHEN %[1]s IN ('true', 'false') THEN '3' || %[1]s `+
			`ELSE '2' || %[3]s || ' ' END`, token, stringKey("json_extract_string("+token+", '$')"), numberKey(plainJSONNumber(token)))
	},
	key: stringKey,
	container: func(isObject, parts string) string {
		return fmt.Sprintf("CASE WHEN %s THEN '5' ELSE '4' END || printf('%%08d', len(%s)) || array_to_string(%[2]s, '')", isObject, parts)
	},
}

func stringKey(text string) string { return "'1' || hex(" + text + ") || ' '" }

func isContainer(document string) string { return "left(" + document + ", 1) IN ('{', '[')" }

// checkJSON returns a template that is body if $1 is JSON. DuckDB also accepts NaN, and a comma before a bracket.
func checkJSON(body string) string {
	isInvalid := `NOT json_valid($1) OR CASE WHEN regexp_matches($1, '(?i)nan|inf|,\s*[\]}]') THEN ` +
		`regexp_matches(regexp_replace($1, '` + jsonString + `', '0', 'g'), '(?i)nan|inf|,\s*[\]}]') END`
	return Check(isInvalid, sqlstate.InvalidTextRepresentation, "invalid input syntax for type json", body)
}
