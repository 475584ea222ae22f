package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// AvroKind is one of the types of Avro's specification.
type AvroKind uint8

// The kinds. Those from AvroRecord on are complex.
const (
	AvroNull AvroKind = iota
	AvroBoolean
	AvroInt
	AvroLong
	AvroFloat
	AvroDouble
	AvroBytes
	AvroString
	AvroRecord
	AvroEnum
	AvroFixed
	AvroArray
	AvroMap
	AvroUnion
)

var avroKindNames = []string{
	"null", "boolean", "int", "long", "float", "double", "bytes", "string",
	"record", "enum", "fixed", "array", "map", "union",
}

// String returns the kind's name in a schema.
func (k AvroKind) String() string { return avroKindNames[k] }

// AvroType is a node of an Avro schema. Every use of a named type points to the same node, so the graph of a recursive
// type has cycles, and a walk that does not remember nodes can take exponential time.
type AvroType struct {
	Kind    AvroKind
	Name    string   // the full name of a record, enum or fixed
	Aliases []string // full names

	// Logical is the logical type, or empty if there is none or it is unknown, invalid or does not fit Kind.
	Logical          string
	Precision, Scale int // of a decimal

	Fields   []AvroField
	Element  *AvroType // the items of an array, or the values of a map
	Branches []*AvroType
	Symbols  []string
	Default  string // an enum's default symbol, or empty
	Size     int    // bytes of a fixed

	// Props has the other attributes, such as connect.name. Numbers are int64 or float64.
	Props map[string]any
}

// TypeName returns the full name of a named type, or else the name of its kind. It identifies a branch of a union.
func (t *AvroType) TypeName() string { return cmp.Or(t.Name, t.Kind.String()) }

// AvroField is a field of a record.
type AvroField struct {
	Name       string
	Aliases    []string
	Doc        string
	Type       *AvroType
	HasDefault bool
	Default    any // as in avro.SchemaField, or of an unexported type if it does not fit Type
}

func compileAvro(text string, dependencies []dependency) (*AvroType, error) {
	compiled, err := parseAvro(text, dependencies, func(text string) (string, error) { return text, nil })
	if err != nil {
		compiled, err = parseAvro(text, dependencies, repairAvro)
	}
	if err != nil {
		return nil, err
	}
	l := avroLinker{named: map[string]*AvroType{}, defaults: map[*AvroField]string{}}
	var root *AvroType
	l.build(&root, compiled.Root(), "")
	return root, l.link()
}

// parseAvro passes each text through rewrite. It allows any names, which avroFlaw checks.
func parseAvro(text string, dependencies []dependency, rewrite func(string) (string, error)) (*avro.Schema, error) {
	var cache avro.SchemaCache
	parse := func(text string) (*avro.Schema, error) {
		text, err := rewrite(WithoutComments(text))
		if err != nil {
			return nil, err
		}
		return cache.Parse(text, avro.WithLaxNames(func(string) error { return nil }))
	}
	parsed := map[string]bool{}
	for _, d := range dependencies {
		if parsed[d.text] {
			continue
		}
		parsed[d.text] = true
		if _, err := parse(d.text); err != nil {
			return nil, fmt.Errorf("reference %q: %w", d.name, err)
		}
	}
	return parse(text)
}

// avroLinker turns a tree with references by name into a graph.
type avroLinker struct {
	named    map[string]*AvroType
	uses     []avroUse
	defaults map[*AvroField]string // those that repairAvro hid
}

type avroUse struct {
	slot            **AvroType
	name, namespace string
}

func (l *avroLinker) build(slot **AvroType, n *avro.SchemaNode, namespace string) {
	kind := slices.Index(avroKindNames, n.Type)
	if n.Type == "error" {
		kind = int(AvroRecord)
	}
	namedUnion := n.Type == "union" && n.Branches == nil // a user's type with that name
	if kind < 0 || namedUnion {
		l.uses = append(l.uses, avroUse{slot, n.Type, namespace})
		return
	}
	t := &AvroType{Kind: AvroKind(kind), Props: n.Props}
	*slot = t
	if n.OkLogicalType() {
		t.Logical = n.LogicalType
		t.Precision, t.Scale = n.Precision, n.Scale
	}
	switch t.Kind {
	case AvroRecord:
		namespace = l.define(t, n)
		t.Fields = make([]AvroField, len(n.Fields))
		for i := range n.Fields {
			f := &n.Fields[i]
			t.Fields[i] = AvroField{
				Name: f.Name, Aliases: f.Aliases, Doc: f.Doc, HasDefault: f.HasDefault, Default: f.Default,
			}
			l.reveal(&t.Fields[i], f.Props)
			l.build(&t.Fields[i].Type, &f.Type, namespace)
		}
	case AvroEnum:
		l.define(t, n)
		t.Symbols, t.Default = n.Symbols, n.EnumDefault
	case AvroFixed:
		l.define(t, n)
		t.Size = n.Size
	case AvroArray:
		l.build(&t.Element, n.Items, namespace)
	case AvroMap:
		l.build(&t.Element, n.Values, namespace)
	case AvroUnion:
		t.Branches = make([]*AvroType, len(n.Branches))
		for i := range n.Branches {
			l.build(&t.Branches[i], &n.Branches[i], namespace)
		}
	}
}

// reveal gives a field what repairAvro hid in its properties.
func (l *avroLinker) reveal(field *AvroField, props map[string]any) {
	if text, ok := props[hiddenDefault].(string); ok {
		field.HasDefault = true
		l.defaults[field] = text
	}
	aliases, _ := props[hiddenAliases].([]any)
	for _, alias := range aliases {
		field.Aliases = append(field.Aliases, fmt.Sprint(alias))
	}
}

// define names t and returns its namespace.
func (l *avroLinker) define(t *AvroType, n *avro.SchemaNode) string {
	t.Name = AvroFullName(n.Name, n.Namespace)
	namespace := t.Name[:max(strings.LastIndexByte(t.Name, '.'), 0)]
	for _, alias := range n.Aliases {
		t.Aliases = append(t.Aliases, AvroFullName(alias, namespace))
	}
	l.named[t.Name] = t
	return namespace
}

func (l *avroLinker) link() error {
	for _, use := range l.uses {
		*use.slot = l.named[AvroFullName(use.name, use.namespace)]
		if *use.slot == nil {
			*use.slot = l.named[use.name]
		}
		if *use.slot == nil {
			return fmt.Errorf("unknown type %q", use.name)
		}
	}
	var converter defaultConverter
	for field, text := range l.defaults {
		field.Default = converter.fromText(field.Type, text)
	}
	return nil
}

// AvroFullName qualifies a name that has no dot with a namespace.
func AvroFullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}
