package schema

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"strconv"
	"strings"
)

// WithoutComments replaces the comments in an Avro schema with spaces. Only Java's parser allows them.
func WithoutComments(text string) string {
	if !strings.Contains(text, "/") {
		return text
	}
	plain := []byte(text)
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = stringEnd(text, i)
		case '/':
			end := commentEnd(text, i)
			unclosed := end >= len(text) && text[i+1] == '*'
			if end > i && !unclosed {
				copy(plain[i:], strings.Repeat(" ", end+1-i))
			}
			i = end
		}
	}
	return string(plain)
}

// DecodeJSON decodes the text of an Avro or JSON schema. Numbers are json.Number.
func DecodeJSON(text string) (any, error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var document any
	if err := decoder.Decode(&document); err != nil {
		return nil, err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("text follows the schema")
	}
	return document, nil
}

// walkAvro calls the functions for each type that is spelled as an object, and for each field of a record.
func walkAvro(node any, onType, onField func(map[string]any)) {
	if branches, ok := node.([]any); ok {
		for _, branch := range branches {
			walkAvro(branch, onType, onField)
		}
	}
	object, ok := node.(map[string]any)
	if !ok {
		return
	}
	onType(object)
	switch kind, _ := object["type"].(string); kind {
	case "array":
		walkAvro(object["items"], onType, onField)
	case "map":
		walkAvro(object["values"], onType, onField)
	case "record", "error":
		fields, _ := object["fields"].([]any)
		for _, field := range fields {
			if field, ok := field.(map[string]any); ok {
				onField(field)
				walkAvro(field["type"], onType, onField)
			}
		}
	}
}

// The library is stricter than Java about a field's default and aliases, so repairAvro hides them in these properties.
const (
	hiddenDefault = "\x00default" // its JSON text
	hiddenAliases = "\x00aliases"
)

// repairAvro rewrites what Java accepts and the library refuses.
func repairAvro(text string) (string, error) {
	document, err := DecodeJSON(text)
	if err != nil {
		return "", err
	}
	walkAvro(document, repairAvroType, repairAvroField)
	repaired, err := json.Marshal(document)
	return string(repaired), err
}

func repairAvroType(object map[string]any) {
	dropInvalidLogicalType(object)
	if _, ok := object["namespace"].(string); !ok {
		delete(object, "namespace")
	}
	if _, ok := object["default"].(string); !ok {
		delete(object, "default")
	}
}

func repairAvroField(field map[string]any) {
	dropInvalidLogicalType(field) // the library also applies one that stands beside the type
	if order, ok := field["order"].(string); ok {
		field["order"] = strings.ToLower(order)
	}
	if value, ok := field["default"]; ok {
		text, _ := json.Marshal(value) // it came from JSON
		field[hiddenDefault] = string(text)
		delete(field, "default")
	}
	if aliases, ok := field["aliases"].([]any); ok {
		field[hiddenAliases] = aliases
		delete(field, "aliases")
	}
}

// dropInvalidLogicalType leaves the underlying type, as Avro's specification demands.
func dropInvalidLogicalType(object map[string]any) {
	name, named := object["logicalType"].(string)
	if named && (name != "decimal" || isValidDecimal(object)) {
		return
	}
	delete(object, "logicalType")
	delete(object, "precision")
	delete(object, "scale")
}

func isValidDecimal(object map[string]any) bool {
	const maxPrecision = 1 << 16 // the library's
	precision, ok := jsonInt(object["precision"])
	if !ok || precision < 1 || precision > maxPrecision {
		return false
	}
	size, isFixed := jsonInt(object["size"])
	if isFixed && float64(precision) > math.Log10(2)*(8*float64(size)-1) {
		return false
	}
	if object["scale"] == nil {
		delete(object, "scale")
		return true
	}
	scale, ok := jsonInt(object["scale"])
	return ok && scale >= 0 && scale <= precision
}

func jsonInt(value any) (int64, bool) {
	number, _ := value.(json.Number)
	n, err := strconv.ParseInt(string(number), 10, 32)
	return n, err == nil
}
