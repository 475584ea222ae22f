package clustering

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Column is the column that files are split by: the key, a typed column, or a field of a struct in one.
type Column struct {
	datafile.Column
	Root *typedcolumns.Column // the typed column; nil for the key
	path []int                // the positions of the fields that lead from Root to the column
}

// FindColumn resolves the name of the column to cluster by. The error says why the table cannot be clustered.
func FindColumn(s *tables.State, columns []typedcolumns.Column, name string) (*Column, error) {
	if s.Compacted() {
		return nil, errors.New("a table that is or was compacted cannot be clustered")
	}

	// With a prefix, the name key still means Kafka's column unless a field has it.
	c := findTyped(columns, name)
	isPlainKey := c == nil && strings.EqualFold(name, datafile.KeyColumn.Name)
	if isPlainKey || strings.EqualFold(name, s.Names().Of(datafile.KeyID)) {
		return &Column{Column: datafile.KeyColumn}, nil
	}

	if c == nil {
		return nil, fmt.Errorf("the table has no typed column %q", name)
	}
	if !c.Bounded() {
		return nil, fmt.Errorf("engines cannot skip files by column %q, because manifests have no bounds for %s",
			name, c.unboundedKind())
	}
	return c, nil
}

func (c *Column) unboundedKind() string {
	switch {
	case c.Unbounded:
		return "JSON text"
	case c.Kind == datafile.UUID:
		return "UUIDs"
	case c.Kind == datafile.Binary:
		return "binary values"
	case c.Kind == datafile.Decimal:
		return "decimals of more than 18 digits"
	}
	return "structs, lists and maps"
}

// findTyped finds a typed column, or with a name such as address.city a field of one. It returns nil if there is none.
func findTyped(columns []typedcolumns.Column, name string) *Column {
	if root := findRoot(columns, name); root != nil {
		return &Column{Column: root.Column, Root: root}
	}

	names := strings.Split(name, ".")
	root := findRoot(columns, names[0])
	if root == nil {
		return nil
	}

	c := &Column{Column: root.Column, Root: root}
	for _, part := range names[1:] {
		i := slices.IndexFunc(c.Fields, func(f datafile.Column) bool { return strings.EqualFold(f.Name, part) })
		if i < 0 {
			i = slices.IndexFunc(c.Fields, func(f datafile.Column) bool { return slices.Contains(f.Aliases, part) })
		}
		if c.Kind != datafile.Struct || i < 0 {
			return nil
		}
		c.Column = c.Fields[i]
		c.path = append(c.path, i)
	}
	return c
}

// findRoot finds a typed column by its name, or else by a name of its field. While the column is being widened it
// returns the replacement, so that the backfill also clusters.
func findRoot(columns []typedcolumns.Column, name string) *typedcolumns.Column {
	columns = typedcolumns.Written(columns)
	i := slices.IndexFunc(columns, func(c typedcolumns.Column) bool { return strings.EqualFold(c.Name, name) })
	if i < 0 {
		i = slices.IndexFunc(columns, func(c typedcolumns.Column) bool {
			return name != "" && (c.Field == name || slices.Contains(c.Aliases, name))
		})
	}

	if i < 0 { // The name may be from the time when Kafka's columns had no prefix.
		i = slices.IndexFunc(columns, func(c typedcolumns.Column) bool { return strings.EqualFold(c.NameWithoutPrefix(), name) })
	}
	if i < 0 {
		return nil
	}

	found := &columns[i]
	for k := range columns {
		if c := &columns[k]; c.IsPending() && c.Source == found.Source && c.Field == found.Field {
			return c
		}
	}
	return found
}

// Shredder returns a shredder that fills the root as a data file with the given columns does, and the root's position
// among its cells. The other columns can decide which field of a schema fills the root. Plain JSON needs only
// those whose fields differ in case.
func (c *Column) Shredder(columns []typedcolumns.Column) (_ *typedcolumns.Shredder, position int) {
	if !c.Root.FromSchema() {
		isOther := func(o typedcolumns.Column) bool { return !strings.EqualFold(o.Field, c.Root.Field) }
		columns = slices.DeleteFunc(slices.Clone(columns), isOther)
	}
	s := typedcolumns.NewShredder(columns)
	return s, slices.IndexFunc(s.Typed(), func(typed datafile.Column) bool { return typed.ID == c.Root.ID })
}

// Cell returns the column's value, given that of the root.
func (c *Column) Cell(root *datafile.Cell) datafile.Cell {
	for _, i := range c.path {
		if !root.Valid {
			return datafile.Cell{}
		}
		root = &root.Items[i]
	}
	return *root
}
