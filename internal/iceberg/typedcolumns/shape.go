package typedcolumns

import "github.com/korvet-io/korvet/internal/iceberg/decode"

// Shape says which columns the schema of one value or changed row has fields for.
type Shape struct {
	Record string               // the full name of an Avro record; empty for other formats
	Fields map[int]decode.Field // by column id
}

// Shape describes the record of the last Split. It returns false unless a schema has given that record's fields.
func (s *Shredder) Shape() (Shape, bool) {
	for _, source := range []Source{Row, Value} {
		p := &s.reader.parts[source]
		root := s.bindings[source][writerType{p.Type, p.writer}]
		if root == nil || len(root.columns) == 0 || !p.Type.IsRecord() || !p.Cell.Valid {
			continue
		}

		shape := Shape{Fields: map[int]decode.Field{}}
		if p.Type.Branch != nil {
			shape.Record = p.Type.Branch.FullName
		}
		for _, b := range root.columns {
			if b.path == "" && b.source.field != none {
				shape.Fields[s.columns[b.position].ID] = p.Type.Fields[b.source.field]
			}
		}
		return shape, true
	}
	return Shape{}, false
}
