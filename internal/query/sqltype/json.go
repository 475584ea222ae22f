package sqltype

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// ToJSON returns an expression that json_array turns into the API's form of a value. DuckDB's own conversion would pass
// decimals through doubles, and print numbers that JSON parsers round or refuse.
func (t Type) ToJSON(value string) string { return t.toJSON(value, scalarToJSON) }

// ToDocument returns an expression for a value as the text of a JSON document. Unlike ToJSON, it writes integers of any
// size as numbers.
func (t Type) ToDocument(value string) string {
	scalar := func(typeName string) string {
		if strings.HasSuffix(typeName, "INT") {
			return "@::VARCHAR::JSON"
		}
		return scalarToJSON(typeName)
	}
	return "to_json(" + t.toJSON(value, scalar) + ")"
}

// scalarForm returns the expression for a value of a type without parts. In it, @ stands for the value.
type scalarForm func(typeName string) string

func (t Type) toJSON(value string, scalar scalarForm) string {
	switch {
	case t.Name == "LIST" && len(t.Children) == 1:
		return t.Children[0].eachToJSON(value, scalar)
	case t.Name == "MAP" && len(t.Children) == 2:
		return fmt.Sprintf("map(map_keys(%s)::VARCHAR[], %s)", value, t.Children[1].eachToJSON("map_values("+value+")", scalar))
	case t.Name == "STRUCT" && len(t.Children) > 0:
		return t.structToJSON(value, scalar)
	}
	return strings.ReplaceAll(scalar(t.Name), "@", value)
}

// ToText returns an expression for a value's cell in CSV, which is its JSON without the quotes of a string, and without
// those of the numbers within it.
func (t Type) ToText(value string) string {
	if t.HasQuotedNumbers() {
		return t.toExactText(value)
	}

	switch t.Name {
	case "LIST", "MAP", "STRUCT", "FLOAT", "DOUBLE", "BLOB":
		return "json_array(" + t.ToJSON(value) + ")->>0"
	}
	return t.ToJSON(value)
}

// scalarToJSON is a scalarForm.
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
	case "TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS", "TIMESTAMP_NS", "TIMESTAMPTZ_NS", "TIMESTAMP WITH TIME ZONE":
		return `replace(regexp_replace(@::VARCHAR, '(\d) (\d)', '\1T\2'), '+00', 'Z')`
	}
	return "@::VARCHAR"
}

// eachToJSON converts the elements of a list of this type.
func (t Type) eachToJSON(list string, scalar scalarForm) string {
	element := fmt.Sprint("element", t.depth())
	return fmt.Sprintf("list_transform(%s, lambda %s: %s)", list, element, t.toJSON(element, scalar))
}

// structToJSON makes an object, or an array if the fields have no names.
func (t Type) structToJSON(value string, scalar scalarForm) string {
	hasNames := t.Children[0].Field != ""
	var arguments []string
	for i, child := range t.Children {
		if hasNames {
			arguments = append(arguments, sqltext.Data(child.Field))
		}
		arguments = append(arguments, child.toJSON(fmt.Sprintf("struct_extract_at(%s, %d)", value, i+1), scalar))
	}

	function := "json_array"
	if hasNames {
		function = "json_object"
	}
	return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %s(%s) END", value, function, strings.Join(arguments, ", "))
}
