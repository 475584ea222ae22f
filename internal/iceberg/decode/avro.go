package decode

import (
	"cmp"
	"errors"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/avrobinary"
)

// avroNode says how to read one Avro type.
type avroNode struct {
	kind     schema.AvroKind
	typ      *Type
	children []*avroNode // a record's fields, a union's branches, or the items of an array or a map
	fieldOf  []int       // for a union that is a Struct: the index of each branch's field
	symbols  [][]byte
	size     int
	logical  bool // typ is a logical type, so the cell must be interpreted once it is read
}

// avroCompiler remembers the nodes, so that a named type is compiled once.
type avroCompiler map[*schema.AvroType]*avroNode

var avroKinds = map[schema.AvroKind]datafile.Kind{
	schema.AvroNull: datafile.String, schema.AvroBoolean: datafile.Bool, schema.AvroInt: datafile.Int,
	schema.AvroLong: datafile.Long, schema.AvroFloat: datafile.Float, schema.AvroDouble: datafile.Double,
	schema.AvroBytes: datafile.Binary, schema.AvroFixed: datafile.Binary, schema.AvroString: datafile.String,
	schema.AvroEnum: datafile.String, schema.AvroRecord: datafile.Struct, schema.AvroUnion: datafile.Struct,
}

// compile returns the node that reads an Avro type. A record is remembered before its fields are compiled, so that a
// field of the record's own type refers back to the same node.
func (known avroCompiler) compile(t *schema.AvroType) *avroNode {
	if n := known[t]; n != nil {
		return n
	}

	n := &avroNode{kind: t.Kind, typ: primitive(avroKinds[t.Kind]), size: t.Size}
	if t.Kind == schema.AvroRecord { // only records can be recursive
		known[t] = n
	}

	switch t.Kind {
	case schema.AvroNull:
		n.typ.Null = true
		return n
	case schema.AvroRecord:
		n.typ.Fields = make([]Field, len(t.Fields))
		for i, f := range t.Fields {
			n.children = append(n.children, known.compile(f.Type))
			n.typ.Fields[i] = Field{
				Name: f.Name, Aliases: f.Aliases, Type: n.children[i].typ, readDefault: avroDefault(f, n.children[i]),
			}
		}
	case schema.AvroEnum:
		known[t] = n
		for _, symbol := range t.Symbols {
			n.symbols = append(n.symbols, []byte(symbol))
		}
	case schema.AvroArray:
		n.children = []*avroNode{known.compile(t.Element)}
		n.typ = listOf(n.children[0].typ)
		if isConnectMapEntry(t.Element) {
			n.typ.refineAsMap()
		}
	case schema.AvroMap:
		n.children = []*avroNode{known.compile(t.Element)}
		n.typ = mapOf(primitive(datafile.String), n.children[0].typ)
	case schema.AvroUnion:
		known.union(n, t)
		return n
	}

	if interpreted := avroLogical(t, n.typ); interpreted != nil {
		n.typ, n.logical = interpreted, true
	}
	n.typ.Branch = branchOf(t)
	return n
}

func branchOf(t *schema.AvroType) *Branch {
	name := cmp.Or(t.Name, t.Kind.String())
	return &Branch{Name: name[strings.LastIndexByte(name, '.')+1:], FullName: name, Aliases: t.Aliases}
}

func isConnectMapEntry(t *schema.AvroType) bool {
	return t.Name == "io.confluent.connect.avro.MapEntry" || t.Props["connect.internal.type"] == "MapEntry"
}

// union compiles a union. If it has one branch besides null, it gets that branch's type: ["null", "long"] is a Long. If
// it has several, it is a Struct with a field for each: ["long", "string"] has the fields long and string. If two
// branches have the same name in different namespaces, the second one's field gets its full name.
func (known avroCompiler) union(n *avroNode, t *schema.AvroType) {
	n.typ.Union = true
	taken := map[string]bool{}
	for _, b := range t.Branches {
		child := known.compile(b)
		n.children = append(n.children, child)
		n.fieldOf = append(n.fieldOf, len(n.typ.Fields))
		if b.Kind == schema.AvroNull {
			continue
		}
		name := branchOf(b).Name
		if taken[name] && b.Name != "" {
			name = b.Name
		}
		taken[name] = true
		n.typ.Fields = append(n.typ.Fields, Field{Name: name, Type: child.typ})
	}

	switch len(n.typ.Fields) {
	case 0:
		n.typ, n.fieldOf = &Type{Kind: datafile.String, Null: true}, nil
	case 1:
		n.typ, n.fieldOf = n.typ.Fields[0].Type, nil
	}
}

// avroLogical returns the logical type that a schema's annotations give to an encoded type, or nil if they give none.
// For example, "logicalType": "date" makes an Int a Date. Connect's annotations take precedence over Avro's, because
// Connect's converters write a precision of 64 for a decimal that has none, and no decimal column is that wide.
func avroLogical(t *schema.AvroType, encoded *Type) *Type {
	name, _ := t.Props["connect.name"].(string)
	parameters, _ := t.Props["connect.parameters"].(map[string]any)
	if t.Kind == schema.AvroRecord {
		name = t.Name
	}
	if interpreted := connectLogical(name, parameters, encoded); interpreted != nil {
		return interpreted
	}

	unit := map[string]unit{"millis": millis, "micros": micros, "nanos": nanos}
	switch family, suffix, _ := strings.Cut(strings.TrimPrefix(t.Logical, "local-"), "-"); {
	case t.Logical == "decimal":
		return DecimalFromBytes(t.Precision, t.Scale)
	case t.Logical == "uuid":
		return uuidFrom(encoded)
	case t.Logical == "date":
		return dateFrom(encoded)
	case family == "time":
		return timeOfDay(encoded, unit[suffix])
	case family == "timestamp" && strings.HasPrefix(t.Logical, "local-"):
		return timestampFrom(datafile.LocalTimestamp, encoded, unit[suffix])
	case family == "timestamp":
		return timestampFrom(datafile.Timestamp, encoded, unit[suffix])
	}
	return nil
}

var errAvroLimit = errors.New("the data is nested too deeply, or has too many values")

// avroReader reads Avro's binary encoding into cells.
type avroReader struct {
	avrobinary.Reader
	arena *Arena
}

// avro decodes Avro data into d.root, and reports whether the data is valid and has no bytes left over.
func (d *Decoder) avro(n *avroNode, data []byte) bool {
	if n.kind == schema.AvroBytes { // Confluent's serializers omit the length if the whole schema is "bytes".
		d.root = datafile.Cell{Valid: true, Bytes: data}
		n.typ.finish(&d.root)
		return true
	}

	r := avroReader{Reader: avrobinary.NewReader(data), arena: &d.Arena}
	r.read(n, &d.root, 0)
	return r.Err() == nil && r.Len() == 0
}

// read decodes a value into a null cell.
func (r *avroReader) read(n *avroNode, c *datafile.Cell, depth int) {
	if depth > maxDepth {
		r.Fail(errAvroLimit)
	}
	if r.Err() != nil {
		return
	}

	switch n.kind {
	case schema.AvroNull:
	case schema.AvroUnion:
		r.union(n, c, depth)
	case schema.AvroRecord:
		c.Items, c.Valid = r.arena.Take(len(n.children))
		if !c.Valid {
			r.Fail(errAvroLimit)
		}
		for i := range c.Items {
			r.read(n.children[i], &c.Items[i], depth+1)
		}
	case schema.AvroArray, schema.AvroMap:
		r.blocks(n, c, depth)
	default:
		r.primitive(n, c)
	}

	if n.logical && r.Err() == nil {
		n.typ.finish(c)
	}
}

func (r *avroReader) primitive(n *avroNode, c *datafile.Cell) {
	c.Valid = true
	switch n.kind {
	case schema.AvroBoolean:
		if r.Bool() {
			c.Int = 1
		}
	case schema.AvroInt:
		c.Int = r.Int()
	case schema.AvroLong:
		c.Int = r.Long()
	case schema.AvroFloat:
		setFloat(c, float64(r.Float()))
	case schema.AvroDouble:
		setFloat(c, r.Double())
	case schema.AvroBytes:
		c.Bytes = r.Bytes()
	case schema.AvroFixed:
		c.Bytes = r.Fixed(n.size)
	case schema.AvroString:
		setString(c, r.Bytes())
	case schema.AvroEnum:
		if i, ok := r.Index(n.kind, len(n.symbols)); ok {
			c.Bytes = n.symbols[i]
		}
	}
}

func (r *avroReader) union(n *avroNode, c *datafile.Cell, depth int) {
	i, ok := r.Index(n.kind, len(n.children))
	if !ok || n.children[i].kind == schema.AvroNull {
		return
	}

	if n.fieldOf != nil {
		c.Items, c.Valid = r.arena.Take(len(n.typ.Fields))
		if !c.Valid {
			r.Fail(errAvroLimit)
			return
		}
		c = &c.Items[n.fieldOf[i]]
	}
	r.read(n.children[i], c, depth)
}

// blocks reads an array or a map. It allocates the entries one at a time, because corrupt data may claim far more
// entries than it has.
func (r *avroReader) blocks(n *avroNode, c *datafile.Cell, depth int) {
	c.Valid = true
	for block := r.Block(); block.Items > 0; block = r.Block() {
		for range block.Items {
			entry, ok := r.arena.Extend(c, len(n.typ.Fields))
			if !ok {
				r.Fail(errAvroLimit)
			}
			if r.Err() != nil {
				return
			}
			if n.kind == schema.AvroMap {
				setString(&entry[0], r.Bytes())
			}
			r.read(n.children[0], &entry[len(entry)-1], depth+1)
		}
	}

	if n.kind == schema.AvroMap {
		UniqueKeys(c)
	}
}
