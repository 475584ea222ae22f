package codec

import (
	"cmp"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// maxTemplateParts bounds the subschemas that are combined for one value.
const maxTemplateParts = 64

func (t *templater) json(node *jsonschema.Schema) {
	parts := t.appendParts(nil, node)
	typed := node
	hasType := func(part *jsonschema.Schema) bool { return jsonType(part) != "" }
	if i := slices.IndexFunc(parts, hasType); i >= 0 {
		typed = parts[i]
	}

	// A type is identified by the target of its reference, since different types can share a part.
	identity := cmp.Or(node.Ref, node)
	forbidden := node.Bool != nil && !*node.Bool
	if forbidden || t.ends(identity) {
		t.gap()
		return
	}
	defer t.enter(identity)()

	for _, part := range parts {
		if literal, ok := statedValue(part); ok {
			t.out = append(t.out, literal...)
			return
		}
	}

	switch jsonType(typed) {
	case "object":
		t.jsonObject(parts)
	case "array":
		t.jsonArray(typed)
	case "string":
		t.string(t.placeholderText(typed))
	case "integer", "number":
		number := placeholderNumber(typed)
		digits, _ := number.FloatPrec()
		t.raw(number.FloatString(digits))
	case "boolean":
		t.raw("false")
	default:
		t.raw("null")
	}
}

// appendParts adds a schema and those that apply to the same value: $ref, allOf, and one of oneOf or anyOf.
func (t *templater) appendParts(parts []*jsonschema.Schema, node *jsonschema.Schema) []*jsonschema.Schema {
	if node == nil || len(parts) == maxTemplateParts || slices.Contains(parts, node) {
		return parts
	}

	parts = append(parts, node)
	parts = t.appendParts(parts, node.Ref)
	for _, part := range node.AllOf {
		parts = t.appendParts(parts, part)
	}
	for _, choice := range slices.Concat(node.OneOf, node.AnyOf) {
		if jsonType(choice) != "null" && !t.ends(choice.Ref) {
			return t.appendParts(parts, choice)
		}
	}
	return parts
}

// jsonObject writes the properties of all parts. If several have the same one, the last is taken to refine the others.
func (t *templater) jsonObject(parts []*jsonschema.Schema) {
	var names []string
	properties := map[string]*jsonschema.Schema{}
	required := map[string]bool{}
	for _, part := range parts {
		names = append(names, t.schema.JSONProperties(part)...)
		maps.Copy(properties, part.Properties)
		for _, name := range part.Required {
			required[name] = true
		}
	}

	t.raw("{")
	for _, name := range names {
		property := properties[name]
		if property == nil || t.full() {
			continue
		}
		delete(properties, name)

		write := func() {
			t.key(name)
			t.json(property)
		}
		if required[name] {
			write()
		} else {
			t.optional(write)
		}
	}
	t.raw("}")
}

// jsonArray writes as many items as the schema requires.
func (t *templater) jsonArray(node *jsonschema.Schema) {
	item, _ := node.Items.(*jsonschema.Schema)
	item = cmp.Or(item, node.Items2020)
	if item == nil || node.MinItems == nil {
		t.raw("[]")
		return
	}

	t.raw("[")
	for i := 0; i < *node.MinItems && !t.full(); i++ {
		t.separate()
		t.json(item)
	}
	t.raw("]")
}

func (t *templater) placeholderText(node *jsonschema.Schema) string {
	format, _ := t.schema.JSONKeywords(node)["format"].(string)
	switch format {
	case "date-time":
		return t.now.Format(time.RFC3339)
	case "date":
		return t.now.Format(time.DateOnly)
	case "time":
		return t.now.Format(time.TimeOnly) + "Z"
	case "duration":
		return "PT0S"
	case "uuid":
		return uuid.Nil.String()
	case "email":
		return "name@example.com"
	case "hostname":
		return "example.com"
	case "uri", "iri":
		return "https://example.com/"
	case "ipv4":
		return "192.0.2.1"
	case "ipv6":
		return "2001:db8::1"
	}

	if node.MinLength == nil || *node.MinLength <= 0 {
		return ""
	}
	return strings.Repeat("x", min(*node.MinLength, maxTemplateBytes))
}

// placeholderNumber returns a number within a schema's bounds.
func placeholderNumber(node *jsonschema.Schema) *big.Rat {
	lower := cmp.Or(node.ExclusiveMinimum, node.Minimum)
	upper := cmp.Or(node.ExclusiveMaximum, node.Maximum)
	step := cmp.Or(node.MultipleOf, big.NewRat(1, 1))
	zeroFits := (lower == nil || lower.Sign() < 0) && (upper == nil || upper.Sign() > 0)

	number := new(big.Rat)
	switch {
	case zeroFits:
		return number
	case node.Minimum != nil:
		return node.Minimum
	case lower == nil:
		return number.Sub(upper, step)
	}

	number.Add(lower, step)
	if upper == nil || number.Cmp(upper) < 0 {
		return number
	} else if node.Maximum != nil {
		return node.Maximum
	}

	number.Add(lower, upper)
	return number.Quo(number, big.NewRat(2, 1))
}

// statedValue returns a value that the schema itself gives. It ignores a default of null, which generators also write
// for types that do not allow it.
func statedValue(node *jsonschema.Schema) ([]byte, bool) {
	var value any
	switch {
	case node.Const != nil:
		value = *node.Const
	case node.Default != nil && *node.Default != nil:
		value = *node.Default
	case node.Enum != nil && len(node.Enum.Values) > 0:
		value = node.Enum.Values[0]
	case len(node.Examples) > 0:
		value = node.Examples[0]
	default:
		return nil, false
	}
	text, err := json.Marshal(value)
	return text, err == nil
}

// jsonType returns one of a schema's types, which is null only if there is no other, or "" if it has none.
func jsonType(node *jsonschema.Schema) (kind string) {
	if len(node.Properties) > 0 {
		return "object"
	}
	if node.Types == nil {
		return ""
	}
	for _, name := range node.Types.ToStrings() {
		if kind == "" || kind == "null" {
			kind = name
		}
	}
	return kind
}
