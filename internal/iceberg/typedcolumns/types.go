package typedcolumns

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

var primitiveTypes = map[datafile.Kind]iceberg.Type{
	datafile.Bool: iceberg.PrimitiveTypes.Bool, datafile.Int: iceberg.PrimitiveTypes.Int32,
	datafile.Long: iceberg.PrimitiveTypes.Int64, datafile.Float: iceberg.PrimitiveTypes.Float32,
	datafile.Double: iceberg.PrimitiveTypes.Float64, datafile.String: iceberg.PrimitiveTypes.String,
	datafile.Binary: iceberg.PrimitiveTypes.Binary, datafile.Date: iceberg.PrimitiveTypes.Date,
	datafile.Timestamp: iceberg.PrimitiveTypes.TimestampTz, datafile.LocalTimestamp: iceberg.PrimitiveTypes.Timestamp,
	datafile.UUID: iceberg.PrimitiveTypes.UUID,
}

// aliasesComment begins the comment of a struct's field that schemas know by more than its name.
const aliasesComment = "known as "

func icebergType(c *datafile.Column) iceberg.Type {
	switch c.Kind {
	case datafile.Decimal:
		return iceberg.DecimalTypeOf(c.Precision, c.Scale)
	case datafile.List:
		return &iceberg.ListType{ElementID: c.Fields[0].ID, Element: icebergType(&c.Fields[0])}
	case datafile.Map:
		return &iceberg.MapType{
			KeyID: c.Fields[0].ID, KeyType: icebergType(&c.Fields[0]),
			ValueID: c.Fields[1].ID, ValueType: icebergType(&c.Fields[1]),
		}
	case datafile.Struct:
		fields := make([]iceberg.NestedField, len(c.Fields))
		for i, f := range c.Fields {
			fields[i] = iceberg.NestedField{ID: f.ID, Name: f.Name, Type: icebergType(&f)}
			if f.Aliases != nil {
				fields[i].Doc = aliasesComment + encode(f.Aliases)
			}
		}
		return &iceberg.StructType{FieldList: fields}
	}
	return primitiveTypes[c.Kind]
}

// storedType reverses icebergType. It returns false for a type that only an engine can have given to a column.
func storedType(id int, name string, t iceberg.Type, depth int) (c datafile.Column, ok bool) {
	c = datafile.Column{ID: id, Name: name}
	var fields []iceberg.NestedField
	switch t := t.(type) {
	case iceberg.DecimalType:
		c.Kind = datafile.Decimal
		c.Precision, c.Scale = t.Precision(), t.Scale()
		return c, decode.ValidDecimal(c.Precision, c.Scale)
	case *iceberg.ListType:
		c.Kind, fields = datafile.List, t.Fields()
	case *iceberg.MapType:
		c.Kind, fields = datafile.Map, t.Fields()
		fields[0].Required = false
	case *iceberg.StructType:
		c.Kind, fields = datafile.Struct, t.FieldList
	default:
		for k, primitive := range primitiveTypes {
			if primitive.Equals(t) {
				c.Kind = k
			}
		}
		return c, c.Kind != 0
	}

	for _, f := range fields {
		field, ok := storedType(f.ID, f.Name, f.Type, depth+1)
		if !ok || f.Required {
			return c, false
		}
		if list, ok := strings.CutPrefix(f.Doc, aliasesComment); ok {
			_ = json.Unmarshal([]byte(list), &field.Aliases) // an engine's comment names nothing
		}
		c.Fields = append(c.Fields, field)
	}
	return c, len(fields) > 0 && depth < decode.MaxNesting
}

// TypeName prints a type as SQL engines do, without ids and comments: struct<id: long, tags: list<string>>.
func TypeName(t iceberg.Type) string {
	nested, ok := t.(iceberg.NestedType)
	if !ok {
		return t.Type()
	}
	var parts []string
	for _, f := range nested.Fields() {
		if _, named := t.(*iceberg.StructType); named {
			parts = append(parts, f.Name+": "+TypeName(f.Type))
		} else {
			parts = append(parts, TypeName(f.Type))
		}
	}
	return fmt.Sprintf("%s<%s>", t.Type(), strings.Join(parts, ", "))
}

// localTimestampName declares a time without a zone.
const localTimestampName = "timestamp_ntz"

// localTimestamps has the kinds of the declared times without a zone, by name.
var localTimestamps = map[string]kind{
	localTimestampName: kindTimestamp, localTimestampName + "_s": kindTimestampSeconds,
	localTimestampName + "_us": kindTimestampMicros,
}

// typedKinds has the declared types that package decode reads JSON into, by name.
var typedKinds = map[string]datafile.Kind{
	"int": datafile.Int, "float": datafile.Float, "binary": datafile.Binary, "uuid": datafile.UUID, "date": datafile.Date,
	"decimal": datafile.Decimal,
}

// declaredColumn returns a column of a type that a topic names, such as long or list<decimal(10,2)>.
func declaredColumn(typeName string) (c Column, ok bool) {
	if !strings.HasSuffix(typeName, ">") {
		return declaredPrimitive(typeName)
	}

	t, err := topicconfig.ParseColumnType(typeName)
	if err != nil {
		return Column{}, false
	}
	return Column{Column: declaredFields(t), origin: declared, kind: kindTyped}, true
}

func declaredPrimitive(typeName string) (c Column, ok bool) {
	name, arguments, _ := strings.Cut(typeName, "(")
	c = Column{origin: declared}
	for k := range kinds {
		if kindOf[k].name == name && name != "" {
			c.setKind(k)
		}
	}

	if k, isLocal := localTimestamps[name]; isLocal {
		c.Kind, c.kind = datafile.LocalTimestamp, k
	}
	if k, isTyped := typedKinds[name]; isTyped {
		c.Kind, c.kind = k, kindTyped
	}

	if c.Kind == datafile.Decimal {
		_, err := fmt.Sscanf(arguments, "%d,%d)", &c.Precision, &c.Scale)
		return c, err == nil && decode.ValidDecimal(c.Precision, c.Scale)
	}
	return c, c.Kind != 0
}

// withIDs returns a copy of a column in which the column and each nested field have an id. It takes new ids from *next,
// and advances that. If fresh is set, it also replaces the ids that exist.
func withIDs(c datafile.Column, next *int, fresh bool) datafile.Column {
	if fresh || c.ID == 0 {
		c.ID = *next
		*next++
	}
	c.Fields = slices.Clone(c.Fields)
	for i := range c.Fields {
		c.Fields[i] = withIDs(c.Fields[i], next, fresh)
	}
	return c
}

// Visit calls visit for the column and each field nested in it. The path is "" for the column, and otherwise has the
// names that lead to the field, as in ".items.element.price".
func (c Column) Visit(visit func(f *datafile.Column, path string)) { visitFields(&c.Column, "", visit) }

func visitFields(c *datafile.Column, path string, visit func(f *datafile.Column, path string)) {
	visit(c, path)
	for i := range c.Fields {
		visitFields(&c.Fields[i], path+"."+c.Fields[i].Name, visit)
	}
}

// walkFields is visitFields without the paths.
func walkFields(c *datafile.Column, visit func(f *datafile.Column)) {
	visit(c)
	for i := range c.Fields {
		walkFields(&c.Fields[i], visit)
	}
}

// PathTo returns the path of Visit for the field with an id, if the column has or is that field.
func (c Column) PathTo(id int) (path string, found bool) {
	c.Visit(func(f *datafile.Column, at string) {
		if f.ID == id {
			path, found = at, true
		}
	})
	return path, found
}
