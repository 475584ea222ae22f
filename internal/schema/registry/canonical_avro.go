package registry

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
)

// canonicalAvro encodes a schema as Java's generated classes have it: a type from a reference is defined where it is
// first used.
func canonicalAvro(s *schema.Schema) ([]byte, error) {
	i := avroTypes{definitions: map[string]map[string]any{}}
	var root any
	for _, text := range append(s.ReferencedTexts(), s.Definition().Text) {
		document, err := schema.DecodeJSON(schema.WithoutComments(text))
		if err != nil {
			return nil, err
		}
		root = i.extract(normalizeAvro(document, ""))
	}
	return json.Marshal([]any{root, i.used(root)})
}

// avroTypes separates the named types from the places that use them, so that it does not matter where each is
// defined.
type avroTypes struct {
	definitions map[string]map[string]any
}

// extract replaces each definition within a normalised type by its name.
func (i *avroTypes) extract(node any) any {
	replaceChildren(node, i.extract)
	object, ok := node.(map[string]any)
	if !ok {
		return node
	}
	switch kind, _ := object["type"].(string); kind {
	case "record", "error", "enum", "fixed":
		dropImplied(object)
		fields, _ := object["fields"].([]any)
		for _, field := range fields {
			if field, ok := field.(map[string]any); ok {
				dropImplied(field)
			}
		}
		name, _ := object["name"].(string)
		i.definitions[name] = object
		return name
	}
	return object
}

// used returns the definitions that a type needs, directly or not.
func (i *avroTypes) used(root any) map[string]any {
	used := map[string]any{}
	queue := []any{root}
	enqueue := func(child any) any {
		queue = append(queue, child)
		return child
	}
	for ; len(queue) > 0; queue = queue[1:] {
		name, isName := queue[0].(string)
		if !isName {
			replaceChildren(queue[0], enqueue)
			continue
		}
		if i.definitions[name] == nil { // a name without a namespace can also mean a type that has none
			name = name[strings.LastIndexByte(name, '.')+1:]
		}
		if definition := i.definitions[name]; definition != nil && used[name] == nil {
			used[name] = enqueue(definition)
		}
	}
	return used
}

// replaceChildren replaces each type that is directly within another.
func replaceChildren(node any, replace func(any) any) {
	if branches, ok := node.([]any); ok {
		for i, branch := range branches {
			branches[i] = replace(branch)
		}
	}
	object, ok := node.(map[string]any)
	if !ok {
		return
	}
	switch kind, _ := object["type"].(string); kind {
	case "record", "error":
		fields, _ := object["fields"].([]any)
		for _, field := range fields {
			if field, ok := field.(map[string]any); ok {
				field["type"] = replace(field["type"])
			}
		}
	case "array":
		object["items"] = replace(object["items"])
	case "map":
		object["values"] = replace(object["values"])
	case "enum", "fixed":
	default:
		object["type"] = replace(object["type"])
	}
}

// dropImplied removes from a named type or a field what Java does not print, and rewrites a default such as 1.50.
func dropImplied(object map[string]any) {
	if aliases, _ := object["aliases"].([]any); len(aliases) == 0 {
		delete(object, "aliases")
	}
	if order, _ := object["order"].(string); strings.EqualFold(order, "ascending") {
		delete(object, "order")
	}
	if object["doc"] == nil {
		delete(object, "doc")
	}
	number, _ := object["default"].(json.Number)
	if f, err := number.Float64(); err == nil && strings.ContainsAny(string(number), ".eE") {
		object["default"] = json.Number(strconv.FormatFloat(f, 'f', -1, 64))
	}
}
