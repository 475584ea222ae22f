package engine

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// toJSON returns an expression that json_array turns into the API's form of a value. DuckDB's own conversion would pass
// decimals through doubles, and print numbers that JSON parsers round or refuse.
func (t sqlType) toJSON(value string) string {
	switch {
	case t.name == "LIST" && len(t.children) == 1:
		return t.children[0].eachToJSON(value)
	case t.name == "MAP" && len(t.children) == 2:
		return fmt.Sprintf("map(map_keys(%s)::VARCHAR[], %s)", value, t.children[1].eachToJSON("map_values("+value+")"))
	case t.name == "STRUCT" && len(t.children) > 0:
		return t.structToJSON(value)
	}
	return strings.ReplaceAll(scalarToJSON(t.name), "@", value)
}

// toText returns an expression for a value's cell in CSV, which is its JSON without the quotes of a string.
func (t sqlType) toText(value string) string {
	switch t.name {
	case "LIST", "MAP", "STRUCT", "FLOAT", "DOUBLE", "BLOB":
		return "json_array(" + t.toJSON(value) + ")->>0"
	}
	return t.toJSON(value)
}

// scalarToJSON returns an expression in which @ stands for the value.
func scalarToJSON(typeName string) string {
	switch typeName {
	case "BOOLEAN", "TINYINT", "SMALLINT", "INTEGER", "UTINYINT", "USMALLINT", "UINTEGER":
		return "@"
	case "FLOAT", "DOUBLE":
		return `CASE WHEN isfinite(@) THEN @::VARCHAR WHEN isnan(@) THEN '"NaN"' ` +
			`WHEN @ > 0 THEN '"Infinity"' WHEN @ < 0 THEN '"-Infinity"' END::JSON`
	case "DECIMAL": // DuckDB prints .5 if a decimal has no digit before its point.
		return `regexp_replace(@::VARCHAR, '^(-?)\.', '\10.')`
	case "BLOB":
		return `CASE WHEN regexp_full_match(hex(@), '` + sqltext.UTF8InHex + `') THEN to_json(decode(@)) ` +
			`WHEN @ IS NOT NULL THEN json_object('base64', base64(@)) END`
	case "TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS", "TIMESTAMP_NS", "TIMESTAMP WITH TIME ZONE":
		return `replace(regexp_replace(@::VARCHAR, '(\d) (\d)', '\1T\2'), '+00', 'Z')`
	}
	return "@::VARCHAR"
}

// eachToJSON converts the elements of a list of this type.
func (t sqlType) eachToJSON(list string) string {
	element := fmt.Sprint("element", t.depth())
	return fmt.Sprintf("list_transform(%s, lambda %s: %s)", list, element, t.toJSON(element))
}

// structToJSON makes an object, or an array if the fields have no names.
func (t sqlType) structToJSON(value string) string {
	hasNames := t.children[0].field != ""
	var arguments []string
	for i, child := range t.children {
		if hasNames {
			arguments = append(arguments, asData(child.field))
		}
		arguments = append(arguments, child.toJSON(fmt.Sprintf("struct_extract_at(%s, %d)", value, i+1)))
	}

	function := "json_array"
	if hasNames {
		function = "json_object"
	}
	return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %s(%s) END", value, function, strings.Join(arguments, ", "))
}
