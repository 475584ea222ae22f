package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/avro"
)

// avroFlaw returns what keeps Java from parsing a schema that the library accepts. Java's consumers would fail on each
// of its records. They do not check names, but Confluent's registry does unless a schema is imported.
func avroFlaw(text string, imported bool) error {
	document, err := DecodeJSON(WithoutComments(text))
	if err != nil {
		return err
	}
	c := avroFlaws{anyNames: imported}
	walkAvro(document, c.checkType, c.checkField)
	return c.first
}

type avroFlaws struct {
	anyNames bool
	first    error
}

func (c *avroFlaws) note(format string, args ...any) {
	if c.first == nil {
		c.first = fmt.Errorf(format, args...)
	}
}

func (c *avroFlaws) checkType(object map[string]any) {
	kind, ok := object["type"].(string)
	if !ok {
		c.note(`an object's "type" must be a name, not another object or a union`)
	}
	if !slices.Contains([]string{"record", "error", "enum", "fixed"}, kind) {
		return
	}
	name, _ := object["name"].(string)
	namespace, _ := object["namespace"].(string)
	if name == "" {
		c.note("each %s needs a name", kind)
	}
	parts := strings.Split(AvroFullName(name, namespace), ".")
	for _, part := range parts[:len(parts)-1] {
		// Java accepted dashes in namespaces until Avro 1.11.1, so many schemas have them.
		c.checkName(strings.ReplaceAll(part, "-", "_"))
	}
	c.checkName(parts[len(parts)-1])
	c.checkAliases(name, object)
	switch kind {
	case "enum":
		symbols, _ := object["symbols"].([]any)
		for _, symbol := range symbols {
			c.checkName(fmt.Sprint(symbol))
		}
	case "fixed":
		if _, ok := jsonInt(object["size"]); !ok {
			c.note("the size of %q must be a whole number without quotes", name)
		}
	}
}

func (c *avroFlaws) checkField(field map[string]any) {
	name, _ := field["name"].(string)
	c.checkName(name)
	c.checkAliases(name, field)
	order, hasOrder := field["order"]
	if text, _ := order.(string); hasOrder && text == "" {
		c.note("field %q: the order must be ascending, descending or ignore", name)
	}
	kind, _ := field["type"].(string)
	if member := avroMembers[kind]; member != "" && field[member] != nil {
		c.note(`field %q: %q must be within the type, as in "type": {"type": %q, %q: ...}`, name, member, kind, member)
	}
	if object, ok := field["type"].(map[string]any); ok {
		kind, _ = object["type"].(string)
	}
	if text, ok := field["default"].(string); ok && (kind == "float" || kind == "double") {
		_, err := strconv.ParseFloat(cmp.Or(strings.TrimRight(strings.TrimSpace(text), "fFdD"), text), 64)
		if err != nil {
			c.note("field %q: the default %q is not a number", name, text)
		}
	}
}

// avroMembers has the member that each complex type needs.
var avroMembers = map[string]string{
	"array": "items", "map": "values", "enum": "symbols", "fixed": "size", "record": "fields", "error": "fields",
}

func (c *avroFlaws) checkAliases(name string, object map[string]any) {
	value, present := object["aliases"]
	aliases, isList := value.([]any)
	isOther := func(alias any) bool {
		_, isText := alias.(string)
		return !isText
	}
	notList := present && !isList
	if notList || slices.ContainsFunc(aliases, isOther) {
		c.note("the aliases of %q must be a list of strings", name)
	}
}

func (c *avroFlaws) checkName(name string) {
	if err := avro.JavaNaming(name); err != nil && !c.anyNames {
		c.note("invalid name %q, which only the mode IMPORT allows: %v", name, err)
	}
}
