package decode

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
)

// maxJSONSchemaSteps bounds the work on one schema, whose subschemas can combine in exponentially many ways. What is
// left becomes JSON text.
const maxJSONSchemaSteps = 400_000

// subschemas may include nil.
type subschemas []*jsonschema.Schema

// description is the subschemas that may describe one value.
type description struct {
	direct subschemas // reached through $ref, allOf, anyOf and oneOf alone
	all    subschemas // also those that apply under a condition, such as then
}

// of returns the description of a part of the value, such as one of its properties.
func (d description) of(part func(*jsonschema.Schema) subschemas) (inner description) {
	for _, n := range d.direct {
		inner.direct = append(inner.direct, part(n)...)
	}
	for _, n := range d.all {
		inner.all = append(inner.all, part(n)...)
	}
	return inner
}

type jsonSchemaCompiler struct {
	schema  *schema.Schema
	known   map[string]*Type // by the result of key
	allowed map[*jsonschema.Schema]jsonTypes
	steps   int
}

func compileJSONSchema(s *schema.Schema) *Type {
	c := jsonSchemaCompiler{schema: s, known: map[string]*Type{}, allowed: map[*jsonschema.Schema]jsonTypes{}}
	root := subschemas{s.JSON()}
	return c.compile(description{direct: root, all: root})
}

func directParts(n *jsonschema.Schema) subschemas {
	return slices.Concat(subschemas{n.Ref, n.RecursiveRef}, n.AllOf, n.AnyOf, n.OneOf)
}

func allParts(n *jsonschema.Schema) subschemas {
	parts := append(directParts(n), dynamicTarget(n), n.Then, n.Else)
	for _, name := range slices.Sorted(maps.Keys(n.DependentSchemas)) {
		parts = append(parts, n.DependentSchemas[name])
	}
	for _, name := range slices.Sorted(maps.Keys(n.Dependencies)) {
		dependent, _ := n.Dependencies[name].(*jsonschema.Schema)
		parts = append(parts, dependent)
	}
	return parts
}

func dynamicTarget(n *jsonschema.Schema) *jsonschema.Schema {
	if n.DynamicRef == nil {
		return nil
	}
	return n.DynamicRef.Ref
}

// expand returns subschemas with their parts at any depth, each once and without nil.
func (c *jsonSchemaCompiler) expand(nodes subschemas, parts func(*jsonschema.Schema) subschemas) (found subschemas) {
	seen := map[*jsonschema.Schema]bool{nil: true}
	var visit func(subschemas)
	visit = func(nodes subschemas) {
		for _, n := range nodes {
			if n != nil {
				c.steps++
			}
			if !seen[n] && c.steps <= 2*maxJSONSchemaSteps {
				seen[n] = true
				found = append(found, n)
				visit(parts(n))
			}
		}
	}
	visit(nodes)
	return found
}

func jsonText() *Type { return &Type{Kind: datafile.String, verbatim: true} }

// compile returns a type that holds what a description allows. It is the one that the direct subschemas state. Where
// that is only text, what they imply becomes its refined form.
func (c *jsonSchemaCompiler) compile(given description) *Type {
	t := jsonText()
	if c.steps > maxJSONSchemaSteps {
		return t
	}

	d := description{direct: c.expand(given.direct, directParts), all: c.expand(given.all, allParts)}
	implied := c.impliedTypes(given.direct)
	if implied == 0 {
		implied = c.impliedTypes(given.all)
	}
	key := c.key(d, implied)
	if known := c.known[key]; known != nil {
		return known
	}
	c.known[key] = t

	var stated jsonTypes
	for _, n := range d.direct {
		stated |= statedTypes(n)
	}
	isRoot := len(c.known) == 1
	allowsMore := implied&^stated != 0
	switch {
	case allowsMore && !isRoot: // the root's properties are the table's columns in any case
	case stated == jsonObject:
		c.object(t, d, d.direct)
	case stated == jsonArray:
		c.array(t, d)
	case stated.kind() != 0:
		*t = *c.annotated(d.direct, primitive(stated.kind()))
	}

	c.refine(t, d, implied)
	return t
}

// key identifies the type of a description. It leaves out mere references, or recursion would go unnoticed.
func (c *jsonSchemaCompiler) key(d description, implied jsonTypes) string {
	var key strings.Builder
	for _, nodes := range []subschemas{d.direct, d.all} {
		fmt.Fprintf(&key, " %d ", implied)
		for _, n := range nodes {
			if statedTypes(n)|c.hintedTypes(n) != 0 {
				fmt.Fprintf(&key, "%p", n)
			}
		}
	}
	return key.String()
}

// refine gives a type the refined form that its description implies, if there is one.
func (c *jsonSchemaCompiler) refine(t *Type, d description, implied jsonTypes) {
	keywords := c.annotations(d.direct)
	switch {
	case t.Kind == datafile.Struct && keywords["title"] == variableScaleName:
		t.refineAsVariableScale()
	case t.Kind == datafile.List && keywords["connect.type"] == "map":
		t.refineAsMap()
	case t.Kind == datafile.String && t.encoded == nil:
		t.refined = c.impliedType(d, implied)
	}
}

// impliedType returns nil if the type would be text.
func (c *jsonSchemaCompiler) impliedType(d description, implied jsonTypes) *Type {
	t := jsonText()
	switch kind := implied.kind(); kind {
	case 0:
	case datafile.Struct:
		c.object(t, d, d.all)
		c.patternMap(t, d)
	case datafile.List:
		c.array(t, d)
	default:
		t = primitive(kind)
	}

	if t.Kind == datafile.String {
		return nil
	}
	return t
}

// annotations returns the keywords of the only subschema that states a type, or nil.
func (c *jsonSchemaCompiler) annotations(nodes subschemas) map[string]any {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *jsonschema.Schema) bool { return statedTypes(n) == 0 })
	if len(nodes) != 1 {
		return nil
	}
	return c.schema.JSONKeywords(nodes[0])
}

// annotated applies a format, or the title with which Connect names a logical type.
func (c *jsonSchemaCompiler) annotated(nodes subschemas, encoded *Type) *Type {
	keywords := c.annotations(nodes)
	title, _ := keywords["title"].(string)
	parameters, _ := keywords["connect.parameters"].(map[string]any)
	if t := connectDecimal(parameters, primitive(datafile.Binary)); title == connectDecimalName && t != nil {
		return t // it reads numbers too
	}
	if t := connectLogical(title, parameters, encoded); t != nil {
		return t
	}
	if format, _ := keywords["format"].(string); encoded.Kind == datafile.String && jsonFormats[format] != 0 {
		return primitive(jsonFormats[format].kind())
	}
	return encoded
}

func additionalProperties(n *jsonschema.Schema) subschemas {
	if values, ok := n.AdditionalProperties.(*jsonschema.Schema); ok {
		return subschemas{values}
	}
	return nil
}

// object makes t a Struct if the deciding subschemas have properties, or a Map if they have only additional ones.
func (c *jsonSchemaCompiler) object(t *Type, d description, deciding subschemas) {
	hasProperties := func(n *jsonschema.Schema) bool { return len(n.Properties) > 0 }
	hasAdditional := func(n *jsonschema.Schema) bool { return additionalProperties(n) != nil }
	switch {
	case slices.ContainsFunc(deciding, hasProperties):
		c.properties(t, d)
	case slices.ContainsFunc(deciding, hasAdditional):
		c.mapWith(t, d.of(additionalProperties))
	}
}

func (c *jsonSchemaCompiler) properties(t *Type, d description) {
	names, all := c.byProperty(d.all)
	_, direct := c.byProperty(d.direct)
	if slices.Equal(names, []string{"value", "key"}) { // an entry of one of Connect's maps
		slices.Reverse(names)
	}

	t.Kind = datafile.Struct
	for _, name := range names {
		t.Fields = append(t.Fields, Field{Name: name})
	}
	t.indexNames()
	for i, name := range names {
		t.Fields[i].Type = c.compile(description{direct: direct[name], all: all[name]})
	}
}

// byProperty returns the names of the properties in the order in which they were written, and their subschemas.
func (c *jsonSchemaCompiler) byProperty(nodes subschemas) (names []string, byName map[string]subschemas) {
	byName = map[string]subschemas{}
	for _, n := range nodes {
		for _, name := range c.schema.JSONProperties(n) {
			c.steps++
			if n.Properties[name] == nil { // $ref hides its siblings up to draft 7
				continue
			}
			if byName[name] == nil {
				names = append(names, name)
			}
			byName[name] = append(byName[name], n.Properties[name])
		}
	}
	return names, byName
}

// patternMap makes t a Map if it is still text, and patternProperties or unevaluatedProperties describe its values.
func (c *jsonSchemaCompiler) patternMap(t *Type, d description) {
	values := d.of(func(n *jsonschema.Schema) subschemas {
		byLocation := func(a, b *jsonschema.Schema) int { return strings.Compare(a.Location, b.Location) }
		return append(slices.SortedFunc(maps.Values(n.PatternProperties), byLocation), n.UnevaluatedProperties)
	})
	if t.Kind == datafile.String && c.impliedTypes(values.all) != 0 {
		c.mapWith(t, values)
	}
}

func (c *jsonSchemaCompiler) mapWith(t *Type, values description) {
	t.Kind = datafile.Map
	t.Fields = mapOf(primitive(datafile.String), c.compile(values)).Fields
}

// array makes t a List, unless the array is a tuple.
func (c *jsonSchemaCompiler) array(t *Type, d description) {
	isTuple := func(n *jsonschema.Schema) bool {
		_, listsItems := n.Items.([]*jsonschema.Schema)
		return listsItems || len(n.PrefixItems) > 0
	}
	if slices.ContainsFunc(d.direct, isTuple) {
		return
	}

	items := d.of(func(n *jsonschema.Schema) subschemas {
		item, _ := n.Items.(*jsonschema.Schema)
		return subschemas{item, n.Items2020}
	})
	for _, n := range d.all {
		items.all = append(items.all, n.UnevaluatedItems)
	}
	t.Kind = datafile.List
	t.Fields = listOf(c.compile(items)).Fields
}
