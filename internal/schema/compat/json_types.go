package compat

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// jsonTypes is a set of the types that a JSON value can have.
type jsonTypes uint8

const (
	nullType jsonTypes = 1 << iota
	booleanType
	integerType
	fractionType
	stringType
	arrayType
	objectType

	numberType = integerType | fractionType
	anyType    = objectType<<1 - 1
)

var (
	typeGroups = []jsonTypes{nullType, booleanType, numberType, stringType, arrayType, objectType}
	typeByName = map[string]jsonTypes{
		"null": nullType, "boolean": booleanType, "integer": integerType, "number": numberType,
		"string": stringType, "array": arrayType, "object": objectType,
	}
)

// String lists the types as a schema names them.
func (t jsonTypes) String() string {
	if t == anyType {
		return "any"
	}
	if t&fractionType != 0 {
		t &^= integerType
	}
	var names []string
	for name, types := range typeByName {
		if t&types != 0 && (name != "number" || t&fractionType != 0) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " or ")
}

func declaredTypes(s *jsonschema.Schema) jsonTypes {
	if s.Bool != nil && !*s.Bool {
		return 0
	}
	if s.Types == nil {
		return anyType
	}
	var types jsonTypes
	for _, name := range s.Types.ToStrings() {
		types |= typeByName[name]
	}
	return types
}

// types returns the types that the terms' own keywords leave possible.
func (c *jsonChecker) types(terms []term) jsonTypes {
	if !c.spend(len(terms)) {
		return 0
	}
	types := anyType
	for _, t := range terms {
		if t.kind != ownKeywords {
			continue
		}
		types &= declaredTypes(t.schema)
		if enum := c.enum(t.schema); enum != nil {
			types &= enum.types
		}
	}
	return types
}

// jsonEnum has the values that enum and const allow, as text that is equal for equal values.
type jsonEnum struct {
	values map[string]jsonTypes
	types  jsonTypes
}

// enum returns nil if a schema has neither keyword.
func (c *jsonChecker) enum(s *jsonschema.Schema) *jsonEnum {
	listsValues := s.Enum != nil || s.Const != nil
	if !listsValues || c.enums[s] != nil {
		return c.enums[s]
	}
	var values []any
	if s.Const != nil {
		values = []any{*s.Const}
	} else {
		values = s.Enum.Values
	}
	enum := &jsonEnum{values: make(map[string]jsonTypes, len(values))}
	for _, value := range values {
		text, types := canonicalValue(value)
		enum.values[text] = types
		enum.types |= types
	}
	c.enums[s] = enum
	return enum
}

func canonicalValue(value any) (string, jsonTypes) {
	var parts []string
	switch v := value.(type) {
	case bool:
		return strconv.FormatBool(v), booleanType
	case string:
		return strconv.Quote(v), stringType
	case json.Number:
		number, ok := new(big.Rat).SetString(string(v))
		if !ok {
			return string(v), numberType
		}
		if number.IsInt() {
			return decimal{number}.String(), integerType
		}
		return decimal{number}.String(), fractionType
	case []any:
		for _, item := range v {
			text, _ := canonicalValue(item)
			parts = append(parts, text)
		}
		return "[" + strings.Join(parts, ",") + "]", arrayType
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			text, _ := canonicalValue(v[key])
			parts = append(parts, strconv.Quote(key)+":"+text)
		}
		return "{" + strings.Join(parts, ",") + "}", objectType
	}
	return "null", nullType
}

// decimal prints a number from a schema exactly.
type decimal struct{ value *big.Rat }

func (d decimal) String() string {
	digits, _ := d.value.FloatPrec()
	return d.value.FloatString(digits)
}
