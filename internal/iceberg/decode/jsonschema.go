package decode

import (
	"fmt"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
)

// maxJSONSchemaSteps bounds the work on one schema, whose subschemas can combine in exponentially many ways. What is
// left becomes JSON text.
const maxJSONSchemaSteps = 200_000

// subschemas are all the subschemas that may describe one value, through $ref, allOf, anyOf and oneOf.
type subschemas []*jsonschema.Schema

type jsonSchemaCompiler struct {
	schema *schema.Schema
	known  map[string]*Type // by the addresses of the subschemas
	steps  int
}

func compileJSONSchema(s *schema.Schema) *Type {
	c := jsonSchemaCompiler{schema: s, known: map[string]*Type{}}
	return c.compile(subschemas{s.JSON()})
}

// expand adds the subschemas that the given ones refer to.
func (c *jsonSchemaCompiler) expand(nodes subschemas, seen map[*jsonschema.Schema]bool, all subschemas) subschemas {
	for _, n := range nodes {
		c.steps++
		if n == nil || seen[n] {
			continue
		}
		seen[n] = true
		inner := slices.Concat(subschemas{n.Ref, n.RecursiveRef}, n.AllOf, n.AnyOf, n.OneOf)
		all = c.expand(inner, seen, append(all, n))
	}
	return all
}

// compile returns a type that holds what any of the subschemas allows.
func (c *jsonSchemaCompiler) compile(nodes subschemas) *Type {
	t := &Type{Kind: datafile.String, verbatim: true}
	if c.steps > maxJSONSchemaSteps {
		return t
	}
	nodes = c.expand(nodes, map[*jsonschema.Schema]bool{}, nil)
	var key strings.Builder
	for _, n := range nodes {
		if len(jsonTypes(n)) > 0 { // every $ref to a type must give the same Type, or recursion would go unnoticed
			fmt.Fprintf(&key, "%p", n)
		}
	}
	if known := c.known[key.String()]; known != nil {
		return known
	}
	c.known[key.String()] = t
	var types []string
	for _, n := range nodes {
		types = append(types, jsonTypes(n)...)
	}
	slices.Sort(types)
	switch strings.Join(slices.Compact(types), " ") {
	case "object":
		c.object(t, nodes)
	case "array":
		c.array(t, nodes)
	case "boolean":
		*t = *primitive(datafile.Bool)
	case "integer":
		*t = *c.annotated(nodes, primitive(datafile.Long))
	case "number", "integer number":
		*t = *c.annotated(nodes, primitive(datafile.Double))
	case "string":
		*t = *c.annotated(nodes, primitive(datafile.String))
	}
	return t
}

// jsonTypes returns the types besides null that a subschema states or implies.
func jsonTypes(n *jsonschema.Schema) []string {
	switch {
	case n.Types != nil:
		return slices.DeleteFunc(n.Types.ToStrings(), func(name string) bool { return name == "null" })
	case len(n.Properties) > 0:
		return []string{"object"}
	}
	return nil
}

// annotated applies a format, or the title with which Connect names a logical type, if only one subschema has a type.
func (c *jsonSchemaCompiler) annotated(nodes subschemas, encoded *Type) *Type {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *jsonschema.Schema) bool { return len(jsonTypes(n)) == 0 })
	if len(nodes) != 1 {
		return encoded
	}
	keywords := c.schema.JSONKeywords(nodes[0])
	title, _ := keywords["title"].(string)
	parameters, _ := keywords["connect.parameters"].(map[string]any)
	if t := connectDecimal(parameters, primitive(datafile.Binary)); title == connectDecimalName && t != nil {
		return t // it reads numbers too
	}
	if t := connectLogical(title, parameters, encoded); t != nil {
		return t
	}
	if format, _ := keywords["format"].(string); encoded.Kind == datafile.String && jsonFormats[format] != 0 {
		return primitive(jsonFormats[format])
	}
	return encoded
}

var jsonFormats = map[string]datafile.Kind{
	"date-time": datafile.Timestamp, "date": datafile.Date, "uuid": datafile.UUID,
}

// object makes t a Struct of the properties, or a Map if there are only additional ones.
func (c *jsonSchemaCompiler) object(t *Type, nodes subschemas) {
	var additional subschemas
	properties := map[string]subschemas{}
	for _, n := range nodes {
		for _, name := range c.schema.JSONProperties(n) {
			c.steps++
			if n.Properties[name] == nil { // $ref hides its siblings up to draft 7
				continue
			}
			if properties[name] == nil {
				t.Fields = append(t.Fields, Field{Name: name})
			}
			properties[name] = append(properties[name], n.Properties[name])
		}
		if values, ok := n.AdditionalProperties.(*jsonschema.Schema); ok {
			additional = append(additional, values)
		}
	}
	switch {
	case len(t.Fields) > 0:
		t.Kind = datafile.Struct
		t.indexNames()
		for i := range t.Fields {
			t.Fields[i].Type = c.compile(properties[t.Fields[i].Name])
		}
	case len(additional) > 0:
		t.Kind = datafile.Map
		t.Fields = mapOf(primitive(datafile.String), c.compile(additional)).Fields
	}
}

// array makes t a List, unless the array is a tuple.
func (c *jsonSchemaCompiler) array(t *Type, nodes subschemas) {
	var items subschemas
	for _, n := range nodes {
		item, single := n.Items.(*jsonschema.Schema)
		tuple := n.Items != nil && !single
		if tuple || len(n.PrefixItems) > 0 {
			return
		}
		items = append(items, item, n.Items2020)
	}
	t.Kind = datafile.List
	t.Fields = listOf(c.compile(items)).Fields
}
