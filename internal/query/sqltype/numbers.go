package sqltype

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// The API's form has large integers and decimals as strings, because JSON parsers would round them. Where a list, map or
// struct is shown as text, they are numbers with all their digits. UnquoteNumbers makes that text from the API's form,
// and toExactText has DuckDB make the same.

func (t Type) isQuotedNumber() bool {
	return slices.Contains([]string{"BIGINT", "UBIGINT", "HUGEINT", "UHUGEINT", "BIGNUM", "DECIMAL"}, t.Name)
}

// HasQuotedNumbers reports whether a type is a list, map or struct with numbers that the API's form has as strings.
func (t Type) HasQuotedNumbers() bool {
	isQuoted := func(part Type) bool { return part.isQuotedNumber() || part.HasQuotedNumbers() }
	switch t.Name {
	case "LIST", "STRUCT":
		return slices.ContainsFunc(t.Children, isQuoted)
	case "MAP":
		return len(t.Children) == 2 && isQuoted(t.Children[1])
	}
	return false
}

// UnquoteNumbers takes a value in the API's form, and removes the quotes around its numbers. It returns invalid JSON as
// it is.
func (t Type) UnquoteNumbers(value []byte) []byte {
	var out bytes.Buffer
	decoder := jsontext.NewDecoder(bytes.NewBuffer(value), jsontext.AllowDuplicateNames(true))
	encoder := jsontext.NewEncoder(&out, jsontext.AllowDuplicateNames(true), jsontext.PreserveRawStrings(true))
	if err := t.copyUnquoted(encoder, decoder); err != nil {
		return value
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}

func (t Type) copyUnquoted(to *jsontext.Encoder, from *jsontext.Decoder) error {
	kind := from.PeekKind()
	if t.HasQuotedNumbers() && (kind == '[' || kind == '{') {
		return t.copyParts(to, from, kind == '{')
	}

	value, err := from.ReadValue()
	if err != nil {
		return err
	}
	if t.isQuotedNumber() && kind == '"' {
		value = value[1 : len(value)-1]
	}
	return to.WriteValue(value)
}

// copyParts copies an array or an object.
func (t Type) copyParts(to *jsontext.Encoder, from *jsontext.Decoder, hasNames bool) error {
	if err := copyToken(to, from); err != nil {
		return err
	}

	for i := 0; from.PeekKind() != ']' && from.PeekKind() != '}'; i++ {
		if hasNames {
			if err := (Type{Name: "VARCHAR"}).copyUnquoted(to, from); err != nil {
				return err
			}
		}

		part := t.Children[len(t.Children)-1] // a list's element, or a map's value
		if t.Name == "STRUCT" && i < len(t.Children) {
			part = t.Children[i]
		}
		if err := part.copyUnquoted(to, from); err != nil {
			return err
		}
	}
	return copyToken(to, from)
}

func copyToken(to *jsontext.Encoder, from *jsontext.Decoder) error {
	token, err := from.ReadToken()
	if err != nil {
		return err
	}
	return to.WriteToken(token)
}

// toExactText returns an expression for a value's JSON, which is NULL for a null. It joins texts, because DuckDB's JSON
// functions pass decimals through doubles.
func (t Type) toExactText(value string) string {
	switch {
	case t.isQuotedNumber():
		return t.ToJSON(value)
	case !t.HasQuotedNumbers():
		return "to_json(" + t.ToJSON(value) + ")::VARCHAR"
	}

	item := fmt.Sprint("item", t.depth())
	joinEach := func(list, text string) string {
		return fmt.Sprintf("array_to_string(list_transform(%s, lambda %s: %s), ',')", list, item, text)
	}
	switch t.Name {
	case "LIST":
		return enclose(value, "[]", joinEach(value, t.Children[0].toExactPart(item)))
	case "MAP":
		entry := member(item+".key::VARCHAR", t.Children[1].toExactPart(item+".value"))
		return enclose(value, "{}", joinEach("map_entries("+value+")", entry))
	}
	return t.structToExactText(value)
}

func (t Type) structToExactText(value string) string {
	brackets := "[]"
	parts := make([]string, len(t.Children))
	for i, child := range t.Children {
		parts[i] = child.toExactPart(fmt.Sprintf("struct_extract_at(%s, %d)", value, i+1))
		if t.Children[0].Field != "" {
			brackets = "{}"
			parts[i] = member(sqltext.Data(child.Field), parts[i])
		}
	}
	return enclose(value, brackets, "concat_ws(',', "+strings.Join(parts, ", ")+")")
}

func (t Type) toExactPart(value string) string {
	return "coalesce(" + t.toExactText(value) + ", 'null')"
}

func member(name, text string) string { return fmt.Sprintf("concat(to_json(%s), ':', %s)", name, text) }

func enclose(value, brackets, text string) string {
	return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN concat('%c', %s, '%c') END", value, brackets[0], text, brackets[1])
}
