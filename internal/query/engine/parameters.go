package engine

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

const (
	maxParameters = 10_000
	// maxDigits is the precision of DuckDB's widest decimal.
	maxDigits = 38
)

// valueOf returns a text, cast to a type. The type's name must not come from a user.
func valueOf(typeName, text string) string { return sqltext.Data(text) + "::" + typeName }

// listOf returns SQL for a list, in which nil is NULL. It passes the elements as strings in one JSON text, which DuckDB
// reads much faster than a list in SQL. The text is a column, because DuckDB takes three times as long to cast a constant.
func listOf(typeName string, texts []*string) string {
	encoded, _ := json.Marshal(append([]*string{}, texts...)) // Strings always encode.
	return "(SELECT text::JSON::VARCHAR[]::" + typeName + "[] FROM (VALUES (" + sqltext.Data(string(encoded)) + ")) AS list(text))"
}

// Variable returns the SQL that reads a variable.
func Variable(name string) string { return " getvariable(" + sqltext.Literal(name) + ")" }

// parseParameters returns an expression for each parameter, by the name of its sqltext.Placeholder. The expressions
// hold the values only as hex digits.
func parseParameters(text json.RawMessage) (map[string]string, error) {
	values, err := decodeParameters(text)
	if err != nil {
		return nil, err
	}
	if len(values) > maxParameters {
		return nil, failure(Invalid, "a query can have %d parameters: pass many values as one array, as in id IN ?", maxParameters)
	}

	expressions := map[string]string{}
	for name, value := range values {
		expressions[name], err = parameterExpression(value)
		if err != nil {
			return nil, failure(Invalid, "the parameter $%.200s %v", name, err)
		}
	}
	return expressions, nil
}

func decodeParameters(text json.RawMessage) (map[string]any, error) {
	var decoded any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&decoded); err != nil && len(text) > 0 {
		return nil, failure(Invalid, "read params: %v", err)
	}

	values := map[string]any{}
	switch decoded := decoded.(type) {
	case nil:
	case []any:
		for i, value := range decoded {
			values[strconv.Itoa(i+1)] = value
		}
	case map[string]any:
		for name, value := range decoded {
			values[strings.ToLower(name)] = value
		}
		if len(values) < len(decoded) {
			return nil, failure(Invalid, "params has names that differ only in case")
		}
	default:
		return nil, failure(Invalid, "params must be an array for ? and $1, or an object for $name")
	}
	return values, nil
}

func parameterExpression(value any) (string, error) {
	if list, ok := value.([]any); ok {
		return listExpression(list)
	}
	if value == nil {
		return "NULL", nil
	}

	var t parameterType
	text, err := t.add(value)
	if err != nil {
		return "", err
	}
	return valueOf(t.String(), text), nil
}

func listExpression(list []any) (string, error) {
	var t parameterType
	texts := make([]*string, len(list))
	for i, element := range list {
		if element == nil {
			continue
		}
		text, err := t.add(element)
		if err != nil {
			return "", err
		}
		texts[i] = &text
	}

	if t.kind == "" {
		return "[" + strings.TrimSuffix(strings.Repeat("NULL,", len(list)), ",") + "]", nil
	}
	return listOf(t.String(), texts), nil
}

// parameterType is the narrowest type for some values. For one value it is the type of the same constant in SQL.
type parameterType struct {
	kind string // VARCHAR, BOOLEAN, BLOB or number

	// These describe numbers.
	wholeDigits, scale int
	bits               int // of an integer that holds all whole numbers
	hasExponent        bool
}

const number = "number"

// add widens the type for a value, and returns the text that DuckDB casts to it.
func (t *parameterType) add(value any) (text string, err error) {
	kind := ""
	switch value := value.(type) {
	case string:
		kind, text = "VARCHAR", value
	case bool:
		kind, text = "BOOLEAN", strconv.FormatBool(value)
	case json.Number:
		kind, text = number, value.String()
		err = t.addNumber(text)
	case map[string]any:
		kind = "BLOB"
		text, err = blobText(value)
	default:
		err = errors.New("has an array within an array")
	}

	if err == nil && t.kind != "" && t.kind != kind {
		err = errors.New("has values of different types")
	}
	t.kind = kind
	return text, err
}

func (t *parameterType) addNumber(text string) error {
	if value, _ := strconv.ParseFloat(text, 64); math.IsInf(value, 0) {
		return errors.New("has a number that is too large")
	}

	whole, fraction, _ := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	t.wholeDigits = max(t.wholeDigits, len(whole))
	t.scale = max(t.scale, len(fraction))
	t.hasExponent = t.hasExponent || strings.ContainsAny(text, "eE")

	bits := 32
	for ; bits < 128; bits *= 2 {
		if _, err := strconv.ParseInt(text, 10, bits); err == nil {
			break
		}
	}
	t.bits = max(t.bits, bits)
	return nil
}

// blobText takes bytes in the form that results have.
func blobText(object map[string]any) (string, error) {
	encoded, isString := object["base64"].(string)
	data, err := base64.StdEncoding.DecodeString(encoded)
	if !isString || len(object) > 1 || err != nil {
		return "", errors.New(`is an object, which must be bytes such as {"base64": "/w=="}: pass JSON as a string`)
	}

	return BlobText(data), nil
}

// BlobText returns the text that DuckDB casts to a BLOB with these bytes.
func BlobText(data []byte) string {
	text := make([]byte, 0, 4*len(data))
	for i := range data {
		text = hex.AppendEncode(append(text, `\x`...), data[i:i+1])
	}
	return string(text)
}

// String returns the type's name in SQL.
func (t parameterType) String() string {
	switch {
	case t.kind != number:
		return t.kind
	case t.hasExponent || t.wholeDigits+t.scale > maxDigits:
		return "DOUBLE"
	case t.scale > 0:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.wholeDigits+t.scale, t.scale)
	}
	return fmt.Sprint("INT", t.bits)
}
