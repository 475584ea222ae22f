package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/sqltype"
)

// topicTable returns a topic's live or copied table.
func (r *Reading) topicTable(schema, name string) (*compile.Relation, error) {
	table, err := r.load(name, schema == settings.LiveSchema)
	if failed, ok := errors.AsType[*engine.Error](err); ok && failed.MissingTable != "" {
		return nil, sqlstate.From(err) // The compiler gives it a position.
	}
	if err != nil {
		return nil, err
	}

	typed := typedcolumns.NewSet(table.Stored.Schema, 0, typedcolumns.Limits{}).Columns()
	record, _ := table.Stored.Schema.FindColumnName(datafile.ValueID)
	var verbatim notices.Verbatim
	_ = json.Unmarshal([]byte(table.Stored.Properties[notices.VerbatimProperty]), &verbatim) // A table may lack the property.

	relation := &compile.Relation{Schema: schema, Name: name, SQL: table.SQL(), RowKey: rowKey(table)}
	for _, field := range table.Columns {
		relation.Columns = append(relation.Columns, compile.RelationColumn{Name: field.Name, Read: func(alias string) (builtin.Value, error) {
			cell := alias + "." + sqltext.Identifier(field.Name)
			if t := typeOf(field.Type); !t.Is(types.JSONB) {
				return builtin.Stored(cell, t), nil
			}

			nested := &builtin.NestedColumn{Cell: cell, Type: duckDBType(field.Type), Shape: shapeOfCells(field.Type)}
			index := slices.IndexFunc(typed, func(c typedcolumns.Column) bool { return c.ID == field.ID })
			if index >= 0 && typed[index].HoldsJSONMember() && record != "" {
				own := &typed[index]
				nested.Record = alias + "." + sqltext.Identifier(record)
				nested.Field = own.Field
				nested.HasTwin = slices.ContainsFunc(typed, func(c typedcolumns.Column) bool {
					return c.Source == own.Source && c.Field != own.Field && autotype.Fold(c.Field) == autotype.Fold(own.Field)
				})
				nested.HasSchemas = own.HasSchemas()
				nested.IsInRecords = slices.Contains(verbatim.InRecords, field.ID)
				nested.Shape = nil
				if !nested.HasTwin { // Each may have cells from the other's name.
					nested.Shape = shapeOfRecords(&own.Column, verbatim.InCells)
				}
			}
			return nested.Value(), nil
		}})
	}
	return relation, nil
}

// rowKey returns Relation.RowKey, which is a record's partition and offset.
func rowKey(table *engine.Table) func(alias string) string {
	partition, hasPartition := table.Stored.Schema.FindColumnName(datafile.PartitionID)
	offset, hasOffset := table.Stored.Schema.FindColumnName(datafile.OffsetID)
	if !hasPartition || !hasOffset {
		return nil
	}
	return func(alias string) string {
		return fmt.Sprintf("({p: %s.%s, o: %[1]s.%[3]s})", alias, sqltext.Identifier(partition), sqltext.Identifier(offset))
	}
}

// load reads a table once for a statement, however often that names it.
func (r *Reading) load(name string, isLive bool) (*engine.Table, error) {
	for _, table := range r.Tables {
		if table.Name == name && (table.Namespace != r.session.Database) == isLive {
			return table, nil
		}
	}

	table, err := r.source.LoadTable(r.ctx, name, isLive)
	if err == nil {
		r.Tables = append(r.Tables, table)
	}
	return table, err
}

// Explain adds to the error about a missing column the cure for a table that has reached its limits.
func (r *Reading) Explain(err error) error {
	failed, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || failed.Code != sqlstate.UndefinedColumn {
		return err
	}

	reason, _ := notices.Explain(typedcolumns.NoColumn)
	for _, table := range r.Tables {
		var warnings []notices.Notice
		_ = json.Unmarshal([]byte(table.Stored.Properties[notices.Property]), &warnings) // Most tables lack the property.
		for _, warning := range warnings {
			if warning.Reason == reason {
				return failed.WithHint("In the table " + table.Name + ", " + warning.Message + ": " + warning.Fix + ".")
			}
		}
	}
	return err
}

// primitives has the types for Iceberg's without parameters.
var primitives = map[string]types.Type{
	"boolean": types.Bool, "int": types.Int4, "long": types.Int8, "float": types.Float4, "double": types.Float8,
	"date": types.Date, "time": types.Time, "timestamp": types.Timestamp, "timestamptz": types.Timestamptz,
	"string": types.Text, "uuid": types.UUID, "binary": types.Bytea,
}

// typeOf returns a column's type. A list of plain values is an array, and any other nested type is jsonb.
func typeOf(stored iceberg.Type) types.Type {
	switch t := stored.(type) {
	case iceberg.DecimalType:
		return types.Declared(t.Precision(), t.Scale())
	case iceberg.FixedType:
		return types.Bytea
	case *iceberg.ListType:
		if _, isNested := t.Element.(iceberg.NestedType); !isNested {
			return typeOf(t.Element).Array()
		}
	}

	if t, ok := primitives[stored.Type()]; ok {
		return t
	}
	return types.JSONB
}

// duckDBType returns the type that DuckDB reads a column as.
func duckDBType(stored iceberg.Type) sqltype.Type {
	nested, isNested := stored.(iceberg.NestedType)
	if !isNested {
		return sqltype.Parse(typeOf(stored).DuckDB())
	}

	t := sqltype.Type{Name: map[string]string{"list": "LIST", "map": "MAP", "struct": "STRUCT"}[stored.Type()]}
	for _, field := range nested.Fields() {
		child := duckDBType(field.Type)
		if t.Name == "STRUCT" {
			child.Field = field.Name
		}
		t.Children = append(t.Children, child)
	}
	return t
}
