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

// This file compiles a JSON Schema to a Type. A JSON Schema only constrains values, and need not name their type, so
// the compiler tells two things apart:
//
//   - The stated types are those that the keyword type names, as in {"type": "integer"}. They give the plain form.
//   - The implied types also follow from the other keywords: {"enum": [1, 2]} implies integers, and {"minimum": 0}
//     numbers. If the plain form is a String, they give the refined form.

// maxJSONSchemaSteps bounds the work on one schema, whose subschemas can combine in exponentially many ways. The parts
// that have not been compiled by then become JSON text.
const maxJSONSchemaSteps = 400_000

// subschemas is a list of the nodes of a JSON Schema. It may contain nil, which stands for an absent keyword.
type subschemas []*jsonschema.Schema

// description lists the subschemas that may apply to one value. Several can: in {"anyOf": [A, B], "if": C, "then": D},
// the schema itself, A and B are direct, and D applies only under a condition.
type description struct {
	direct subschemas // those that are reached through $ref, allOf, anyOf and oneOf alone
	all    subschemas // the direct ones, and those under then, else, dependentSchemas and the like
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

// expand returns the nodes and all subschemas that can be reached from them through parts. It lists each one once, and
// omits nil.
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

// jsonText returns the type that holds any JSON value, as its text.
func jsonText() *Type { return &Type{Kind: datafile.String, verbatim: true} }

// compile returns the type of the values that a description allows. Its plain form is the type that the direct
// subschemas state. It is JSON text if they state none, or several that no one column holds, or if other keywords allow
// more than they state. refine may then add a refined form:
//
//	subschema                                           plain form   refined form
//	{"type": "integer"}                                 Long         none
//	{"enum": [1, 2, 3]}                                 JSON text    Long
//	{"type": "string", "contentEncoding": "base64"}     String       Binary
//	{"anyOf": [{"type": "integer"}, {"const": "no"}]}   JSON text    none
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

	// The type is remembered before it is complete, so that a recursive schema refers back to it.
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
	case allowsMore && !isRoot: // It stays JSON text. The root is exempt, so that its properties still get columns.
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

// key returns the same text for descriptions that have the same type. It omits subschemas that say nothing about types,
// such as a bare {"$ref": "#"}. Otherwise, a schema and a reference to it would get different types, and a recursion
// would go unnoticed.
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

// refine gives t a refined form in three cases: Debezium's struct of a scale and bytes becomes the text of that number,
// Connect's list of entries becomes a Map, and a String becomes the type that its keywords imply.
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

// impliedType returns the refined form of a String: the type that holds the implied values, such as a Double for
// {"minimum": 0}. It returns nil if only text holds them, since that would be no improvement.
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

// annotations returns the keywords, such as format and title, of the one subschema that states a type. It returns nil
// if none or several do, because the keywords of one alternative need not hold for the values of another.
func (c *jsonSchemaCompiler) annotations(nodes subschemas) map[string]any {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *jsonschema.Schema) bool { return statedTypes(n) == 0 })
	if len(nodes) != 1 {
		return nil
	}
	return c.schema.JSONKeywords(nodes[0])
}

// annotated returns the type that annotations make of a primitive one, or else that type itself. For example, "format":
// "date" makes a String a Date. So does the title org.apache.kafka.connect.data.Date for an integer, because Connect
// names its logical types in the title.
func (c *jsonSchemaCompiler) annotated(nodes subschemas, encoded *Type) *Type {
	keywords := c.annotations(nodes)
	title, _ := keywords["title"].(string)
	parameters, _ := keywords["connect.parameters"].(map[string]any)
	if t := connectDecimal(parameters, primitive(datafile.Binary)); title == connectDecimalName && t != nil {
		return t // This type reads a decimal both from base64 and from a number.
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

// object makes t a Struct if one of the deciding subschemas has properties. Otherwise, it makes t a Map if one has a
// schema for additionalProperties. An object with neither stays JSON text.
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

// properties makes t a Struct with the properties of all subschemas, including those that apply under a condition.
func (c *jsonSchemaCompiler) properties(t *Type, d description) {
	names, all := c.byProperty(d.all)
	_, direct := c.byProperty(d.direct)
	// This may be an entry of one of Connect's maps, and refineAsMap needs the key first.
	if slices.Equal(names, []string{"value", "key"}) {
		slices.Reverse(names)
	}

	t.Kind = datafile.Struct
	t.title = recordTitle(d.direct)
	for _, name := range names {
		t.Fields = append(t.Fields, Field{Name: name, readDefault: jsonDefault(statedDefault(direct[name]))})
	}
	t.indexNames()
	for i, name := range names {
		t.Fields[i].Type = c.compile(description{direct: direct[name], all: all[name]})
	}
}

// recordTitle returns the title of the first subschema that has properties. The title beside a reference or a union
// describes the use of a record, and not its type.
func recordTitle(nodes subschemas) string {
	for _, n := range nodes {
		if len(n.Properties) > 0 {
			return n.Title
		}
	}
	return ""
}

// byProperty returns the names of the properties in the order in which they were written, and their subschemas.
func (c *jsonSchemaCompiler) byProperty(nodes subschemas) (names []string, byName map[string]subschemas) {
	byName = map[string]subschemas{}
	for _, n := range nodes {
		for _, name := range c.schema.JSONProperties(n) {
			c.steps++
			if n.Properties[name] == nil { // Up to draft 7, the keywords beside a $ref are ignored.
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

// array makes t a List. A tuple, as in {"prefixItems": [A, B]}, stays JSON text, because a List has one type for all
// elements.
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
