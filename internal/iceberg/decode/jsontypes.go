package decode

import (
	"encoding/json"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// This file works out which values a JSON Schema allows.

// jsonTypes is a set of JSON values other than null, as far as columns tell them apart.
type jsonTypes uint16

const (
	jsonBoolean jsonTypes = 1 << iota
	jsonInteger
	jsonFraction
	jsonArray
	jsonObject
	jsonDate
	jsonTimestamp
	jsonUUID
	jsonBase64
	jsonOtherString

	jsonNumber = jsonInteger | jsonFraction
	jsonString = jsonDate | jsonTimestamp | jsonUUID | jsonBase64 | jsonOtherString
	jsonAny    = jsonBoolean | jsonNumber | jsonArray | jsonObject | jsonString
)

var (
	jsonTypeNames = map[string]jsonTypes{
		"boolean": jsonBoolean, "integer": jsonInteger, "number": jsonNumber, "array": jsonArray, "object": jsonObject,
		"string": jsonString,
	}
	jsonFormats = map[string]jsonTypes{"date": jsonDate, "date-time": jsonTimestamp, "uuid": jsonUUID}
	jsonKinds   = map[jsonTypes]datafile.Kind{
		jsonBoolean: datafile.Bool, jsonInteger: datafile.Long, jsonFraction: datafile.Double,
		jsonNumber: datafile.Double, jsonArray: datafile.List, jsonObject: datafile.Struct, jsonDate: datafile.Date,
		jsonTimestamp: datafile.Timestamp, jsonUUID: datafile.UUID, jsonBase64: datafile.Binary,
	}
)

// within reports whether the set has values, and all are in another.
func (s jsonTypes) within(other jsonTypes) bool { return s != 0 && s&^other == 0 }

// open reports whether nothing but a format restricts the set.
func (s jsonTypes) open() bool { return s|jsonString == jsonAny }

// kind returns the kind of column that holds the set, or 0 if only JSON text does.
func (s jsonTypes) kind() datafile.Kind {
	if jsonKinds[s] == 0 && s.within(jsonString) {
		return datafile.String
	}
	return jsonKinds[s]
}

// statedTypes returns what a subschema's own keyword type says. Without that, properties make it an object.
func statedTypes(n *jsonschema.Schema) (types jsonTypes) {
	if n.Types == nil && len(n.Properties) > 0 {
		return jsonObject
	}
	if n.Types != nil {
		for _, name := range n.Types.ToStrings() {
			types |= jsonTypeNames[name]
		}
	}
	return types
}

// listedTypes returns the types of the values of a subschema's enum and const.
func listedTypes(n *jsonschema.Schema) (types jsonTypes, listed bool) {
	if n.Const != nil {
		return typeOfValue(*n.Const), true
	}
	if n.Enum != nil {
		for _, value := range n.Enum.Values {
			types |= typeOfValue(value)
		}
	}
	return types, n.Enum != nil
}

func typeOfValue(value any) jsonTypes {
	switch value := value.(type) {
	case bool:
		return jsonBoolean
	case string:
		return jsonString
	case []any:
		return jsonArray
	case map[string]any:
		return jsonObject
	case json.Number:
		if _, err := value.Int64(); err == nil {
			return jsonInteger
		}
		return jsonNumber
	}
	return 0
}

// hintedTypes returns the types to which a subschema's keywords apply. They allow any other type too, but an author who
// writes a minimum means a number.
func (c *jsonSchemaCompiler) hintedTypes(n *jsonschema.Schema) (types jsonTypes) {
	for keyword := range c.schema.JSONKeywords(n) {
		switch keyword {
		case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf":
			types |= jsonNumber
		case "minLength", "maxLength", "pattern", "format", "contentEncoding":
			types |= jsonString
		case "items", "prefixItems", "unevaluatedItems", "contains", "minItems", "maxItems", "uniqueItems":
			types |= jsonArray
		case "additionalProperties", "patternProperties", "unevaluatedProperties", "required":
			types |= jsonObject
		}
	}
	return types
}

// allowedStrings returns the strings that a subschema's format or encoding allows.
func (c *jsonSchemaCompiler) allowedStrings(n *jsonschema.Schema) jsonTypes {
	keywords := c.schema.JSONKeywords(n)
	format, _ := keywords["format"].(string)
	switch {
	case jsonFormats[format] != 0:
		return jsonFormats[format]
	case keywords["contentEncoding"] == "base64", keywords["connect.type"] == "bytes":
		return jsonBase64
	}
	return jsonString
}

// allowedTypes returns a set that has every value which is valid for a subschema.
func (c *jsonSchemaCompiler) allowedTypes(n *jsonschema.Schema) jsonTypes {
	if n == nil {
		return jsonAny
	}
	if n.Bool != nil && !*n.Bool {
		return 0
	}
	if types, known := c.allowed[n]; known {
		return types
	}
	c.allowed[n] = jsonAny // for a subschema that refers to itself

	types := jsonAny&^jsonString | c.allowedStrings(n)
	if n.Types != nil {
		types &= statedTypes(n)
	}
	if listed, ok := listedTypes(n); ok {
		types &= listed
	}
	for _, part := range slices.Concat(n.AllOf, subschemas{n.Ref, n.RecursiveRef, dynamicTarget(n)}) {
		types &= c.allowedTypes(part)
	}
	for _, alternatives := range []subschemas{n.AnyOf, n.OneOf, {n.Then, n.Else}} {
		if len(alternatives) > 0 {
			types &= c.allowedByAny(alternatives)
		}
	}

	c.allowed[n] = types
	return types
}

func (c *jsonSchemaCompiler) allowedByAny(alternatives subschemas) (types jsonTypes) {
	for _, n := range alternatives {
		types |= c.allowedTypes(n)
	}
	return types
}

// impliedTypes returns the values for which any of some subschemas is meant. For one that allows values of all types,
// it goes by what its parts state or list. Hints count only if nothing else does.
func (c *jsonSchemaCompiler) impliedTypes(nodes subschemas) (types jsonTypes) {
	var hinted jsonTypes
	for _, n := range nodes {
		allowed := c.allowedTypes(n)
		if !allowed.open() {
			types |= allowed
			continue
		}
		for _, part := range c.expand(subschemas{n}, directParts) {
			listed, _ := listedTypes(part)
			types |= (statedTypes(part) | listed) & allowed
			hinted |= c.hintedTypes(part) & allowed
		}
	}

	if types == 0 {
		return hinted
	}
	return types
}
