package builtin

import (
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

func init() { register(arrayFunctions) }

func arrayFunctions() []Entry {
	const (
		length = "CASE WHEN $2 = 1 THEN nullif(len($1), 0) END"
		// DuckDB's list_concat takes NULL for an empty list, also if both are.
		concat  = "CASE WHEN $1 IS NOT NULL OR $2 IS NOT NULL THEN list_concat($1, $2) END"
		indexes = "CAST(generate_series(1, CASE WHEN $2 = 1 THEN len($1) ELSE 0 END) AS INTEGER[])"
		// These have the array as $1, its keys as $2, and the key of an element as $3.
		places   = "list_filter(CAST(generate_series(1, len($2)) AS INTEGER[]), lambda place: $2[place] IS NOT DISTINCT FROM $3)"
		contains = "CASE WHEN $1 IS NOT NULL THEN list_has_all($1, $2) AND list_count($2) = len($2) END"
	)
	return []Entry{
		{"nullable ||(anyarray, anyarray) anyarray", SQL(concat)},
		{"nullable ||(anyarray, anyelement) anyarray", SQL("list_concat($1, [$2])")},
		{"nullable ||(anyelement, anyarray) anyarray", SQL("list_concat([$1], $2)")},
		{"nullable array_cat(anyarray, anyarray) anyarray", SQL(concat)},
		{"nullable array_append(anyarray, anyelement) anyarray", SQL("list_concat($1, [$2])")},
		{"nullable array_prepend(anyelement, anyarray) anyarray", SQL("list_concat([$1], $2)")},

		{"@>(anyarray, anyarray) bool", onKeys(contains)},
		{"<@(anyarray, anyarray) bool", swapped(onKeys(contains))},
		{"&&(anyarray, anyarray) bool", onKeys("list_has_any($1, $2)")},

		{"cardinality(anyarray) int4", exactly("len($1)")},
		{"array_length(anyarray, int4) int4", exactly(length)},
		{"array_upper(anyarray, int4) int4", exactly(length)},
		{"array_lower(anyarray, int4) int4", SQL("CASE WHEN $2 = 1 AND len($1) > 0 THEN 1 END")},
		{"array_ndims(anyarray) int4", SQL("CASE WHEN len($1) > 0 THEN 1 END")},
		{"array_dims(anyarray) text", SQL("'[1:' || nullif(len($1), 0) || ']'")},

		{"nullable array_position(anyarray, anyelement) int4", searching(places + "[1]")},
		{"nullable array_position(anyarray, anyelement, int4) int4", searching(Check("$4 IS NULL AND len($1) > 0", sqlstate.NullValueNotAllowed,
			"initial position must not be null", "list_filter("+places+", lambda later: later >= $4)[1]"))},
		{"nullable array_positions(anyarray, anyelement) int4[]", searching(places)},
		{"nullable array_remove(anyarray, anyelement) anyarray", searching("list_filter($1, lambda kept, place: $2[place] IS DISTINCT FROM $3)")},
		{"nullable array_replace(anyarray, anyelement, anyelement) anyarray",
			searching("list_transform($1, lambda kept, place: CASE WHEN $2[place] IS DISTINCT FROM $3 THEN kept ELSE $4 END)")},

		{"array_to_string(anyarray, text) text", arrayToString},
		{"nullable array_to_string(anyarray, text, text) text", arrayToString},
		{"nullable array_fill(anyelement, int4[]) anyarray", SQL(Check("len($2) > 1", sqlstate.FeatureNotSupported, ErrDimensions.Message,
			Check("$2 IS NULL OR len($2) = 1 AND ($2[1] BETWEEN 0 AND 134217727) IS NOT TRUE", sqlstate.ProgramLimitExceeded,
				"the size of the array is null, negative or too large", "list_resize([$1], coalesce($2[1], 0), $1)")))},
		{"trim_array(anyarray, int4) anyarray", strictly(Check("$2 < 0 OR $2 > len($1)", sqlstate.DataException,
			"the number of elements to trim must be between 0 and the array's length", "list_slice($1, 1, len($1) - $2)"))},

		{"width_bucket(anyelement, anyarray) int4", swapped(onKeys(Check("list_count($1) < len($1) OR list_sort($1) <> $1",
			sqlstate.InvalidParameterValue, "the thresholds must be sorted, and not null",
			"CASE WHEN $2 IS NOT NULL THEN CAST(len(list_filter($1, lambda threshold: threshold <= $2)) AS INTEGER) END")))},

		{"set unnest(anyarray) anyelement", SQL("$1")},
		{"set generate_subscripts(anyarray, int4) int4", SQL(indexes)},
		{"set generate_subscripts(anyarray, int4, bool) int4",
			SQL("CASE WHEN $3 THEN list_reverse(" + indexes + ") WHEN NOT $3 THEN " + indexes + " END")},
	}
}

func (c *Call) key(v Value) string {
	key, err := Key(v)
	c.keep(v, err)
	return key
}

func onKeys(template string) Emitter {
	return func(c *Call) (string, error) { return Expand(template, c.key(c.Args[0]), c.key(c.Args[1])), nil }
}

// searching returns the emitter for a template of an array, its keys, the key of an element, and any further argument.
func searching(template string) Emitter {
	return func(c *Call) (string, error) {
		return Let(func(v ...string) string {
			keys := c.key(Value{SQL: v[0], Type: c.Args[0].Type})
			wanted := c.key(Value{SQL: v[1], Type: c.Args[1].Type})
			return Let(func(k ...string) string { return Expand(template, append([]string{v[0], k[0], k[1]}, v[2:]...)...) }, keys, wanted)
		}, sqlOf(c.Args)...), nil
	}
}

func arrayToString(c *Call) (string, error) {
	pieces := "$1"
	if len(c.Args) > 2 {
		pieces = "list_transform($1, lambda shown: coalesce(shown, $3))"
	}

	// DuckDB joins only with a constant, so any other separator goes before each piece.
	text := joined(pieces, "$2")
	if c.Args[1].Constant == nil || len(c.Args[1].SQL) > maxRepeatedBytes {
		text = "substr(" + joined("list_transform("+pieces+", lambda piece: $2 || piece)", "''") + ", length($2) + 1)"
	}
	args := append([]string{c.printElements(c.Args[0])}, sqlOf(c.Args[1:])...)
	return Expand("CASE WHEN $1 IS NOT NULL THEN "+text+" END", args...), nil
}
