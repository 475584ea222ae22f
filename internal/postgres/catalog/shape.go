package catalog

import (
	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// scalarTypes are those whose cells have the text of their JSON, or for a double its value.
var scalarTypes = map[datafile.Kind]types.Type{
	datafile.String: types.Text, datafile.Long: types.Int8, datafile.Bool: types.Bool, datafile.Double: types.Float8,
}

// shapeOfRecords returns what a column or a field tells about the JSON of its records, or nil. marks is
// notices.Verbatim.InCells.
func shapeOfRecords(field *datafile.Column, marks map[int]autotype.Marks) *builtin.Shape {
	own, isKnown := marks[field.ID]
	if !isKnown {
		return nil
	}

	shape := &builtin.Shape{Type: types.JSONB, MayBeNull: own&autotype.HasNull != 0}
	if t, isScalar := scalarTypes[field.Kind]; isScalar {
		shape.Type = t
	}

	switch field.Kind {
	case datafile.Double:
		shape.Number = spellingOf(own)
	case datafile.List:
		shape.IsArray = true
		shape.Element = shapeOfRecords(&field.Fields[0], marks)
	case datafile.Struct:
		shape.IsObject = true
		shape.HasAllMembers = own&autotype.HasOtherNull == 0
		for i := range field.Fields {
			member := &field.Fields[i]
			part := shapeOfRecords(member, marks)
			if part != nil && !shape.HasAllMembers { // It may have been null before it had a field.
				part.MayBeNull = true
			}
			shape.Members = append(shape.Members, builtin.Member{Key: autotype.MemberNames(member)[0], Field: member.Name, Shape: part})
		}
	}
	return shape
}

func spellingOf(marks autotype.Marks) *builtin.Spelling {
	scales := marks.Scales()
	if marks&autotype.LongNumber != 0 || len(scales) == 0 {
		return nil
	}

	scale := scales[len(scales)-1]
	spelling := &builtin.Spelling{Precision: autotype.MaxWholeDigits + scale, Scale: scale}
	switch {
	case len(scales) == 1:
		spelling.Style = builtin.FixedScale
	case marks&autotype.TrailingZero != 0:
	case marks&autotype.PointZero == 0:
		spelling.Style = builtin.Shortest
	case scales[0] > 0:
		spelling.Style = builtin.ShortestPoint
	}
	return spelling
}

// shapeOfCells returns the shape of a column or a field whose JSON is that of its cells, with null for each NULL.
func shapeOfCells(stored iceberg.Type) *builtin.Shape {
	shape := &builtin.Shape{Type: types.JSONB, MayBeNull: true}
	if t := typeOf(stored); t.Is(types.Text, types.Int4, types.Int8, types.Bool, types.Float8) {
		shape.Type = t
	}

	if object, isStruct := stored.(*iceberg.StructType); isStruct {
		shape.IsObject = true
		for _, field := range object.FieldList {
			shape.Members = append(shape.Members, builtin.Member{Key: field.Name, Field: field.Name, Shape: shapeOfCells(field.Type)})
		}
	}
	return shape
}
