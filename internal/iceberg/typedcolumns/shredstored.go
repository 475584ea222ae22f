package typedcolumns

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// SplitRow is SplitAndLearn for a row of a table. If its value was dropped, the value's columns are filled from the
// cells that it was read with.
func (s *Shredder) SplitRow(
	ctx context.Context, schemas schema.Source, stored *Stored, row *datafile.Row,
) ([]datafile.Cell, error) {
	if !stored.Dropped(row) {
		return s.SplitAndLearn(ctx, schemas, &row.Record)
	}

	onlyKey := row.Record
	onlyKey.Value = nil // Protobuf would read an empty value as a message of defaults.
	if _, err := s.SplitAndLearn(ctx, schemas, &onlyKey); err != nil {
		return nil, err
	}

	if s.carrier == nil || s.carrier.stored != stored {
		s.carrier = newCarrier(s, stored)
	}
	s.carrier.fill(row.Cells)
	s.putLeftovers()
	return s.cells, nil
}

// carrier fills a shredder's cells for a row whose raw value was dropped. It carries the row's stored cells over to the
// shredder's columns, and converts them for the columns that were widened or declared since.
type carrier struct {
	to        *Shredder
	stored    *Stored
	columns   []carriedColumn
	bindings  map[[2]int]*binding // by the positions in stored and in the shredder
	converter converter
	reader    autotype.Reader
}

// carriedColumn says where one of the shredder's columns finds its value.
type carriedColumn struct {
	position int
	same     int          // its position among the stored columns, or none
	field    *storedField // may be nil
	target   bool         // the column must hold every value
}

func newCarrier(s *Shredder, stored *Stored) *carrier {
	c := &carrier{to: s, stored: stored, bindings: map[[2]int]*binding{}}
	targets, _ := targetsOf(s.columns, Value)
	for position := range s.columns {
		column := &s.columns[position]
		if column.Source != Value {
			continue
		}

		carried := carriedColumn{position: position, field: stored.field(column.Field)}
		carried.target = slices.Contains(targets, position)
		carried.same = slices.IndexFunc(stored.columns, func(other Column) bool {
			return other.ID == column.ID && other.Leaves() == column.Leaves() // The set may have added fields since.
		})
		c.columns = append(c.columns, carried)
	}
	return c
}

func (c *carrier) fill(cells []datafile.Cell) {
	c.converter.reset(datafile.MaxCells)
	for i := range c.columns {
		carried := &c.columns[i]
		original := c.stored.original(carried.field, cells)
		isOriginal := original != none && original == carried.same
		switch column := &c.to.columns[carried.position]; {
		case original != none && column.Auto() && !column.FromSchema():
			c.readAgain(carried, c.stored.columns[original].jsonOf(&cells[original]))
		case !isOriginal:
			c.derive(carried, original, cells)
		}

		// If the conversion gives null and the row has a cell in this very column, that cell is kept.
		cell := &c.to.cells[carried.position]
		if (!cell.Valid || isOriginal) && carried.same != none {
			*cell = cells[carried.same]
		}
	}
}

// readAgain fills an Auto column from the JSON of the original cell. It does so even if the column has that cell, so that
// the value is counted like any other.
func (c *carrier) readAgain(carried *carriedColumn, raw []byte) {
	s := c.to
	c.reader.Arena = &c.converter.arena
	c.reader.Read(s.auto.plans[carried.position], raw, &s.cells[carried.position])
	if !carried.target {
		return
	}

	if _, fixed := s.noteRemarks(carried.position, raw, c.reader.Remarks); !fixed {
		c.learn(carried, raw)
	}
}

// learn has the set adapt a column to the JSON of a cell.
func (c *carrier) learn(carried *carriedColumn, raw []byte) {
	if s := c.to; s.set != nil {
		object := append(appendName([]byte("{"), []byte(s.columns[carried.position].Field)), raw...)
		s.set.Learn(slices.Values([][]byte{append(object, '}')}))
	}
}

// derive fills a column that came after the row had lost its value.
func (c *carrier) derive(carried *carriedColumn, original int, cells []datafile.Cell) {
	column := &c.to.columns[carried.position]
	if column.path {
		if raw := c.stored.find(column.Field, cells); raw != nil {
			c.putJSON(carried, raw)
			return
		}
	}
	if original == none {
		return
	}

	from, cell := &c.stored.columns[original], &cells[original]
	switch {
	case column.FromSchema() && !column.Declared():
		c.convert(carried, original, cell)
	case from.Declared() && kindOf[from.kind].stored == datafile.Timestamp && isNumeric(column.Kind):
		c.putJSON(carried, epochJSON(from.kind, cell.Int))
	default:
		c.putJSON(carried, from.jsonOf(cell))
	}
}

// find returns the JSON at a path into one of a row's fields, or nil.
func (s *Stored) find(path string, cells []datafile.Cell) []byte {
	for i := range s.fields {
		position := s.original(&s.fields[i], cells)
		if position == none {
			continue
		}

		c := &s.columns[position]
		for _, name := range namesOf(&c.Column, c.Field).all() {
			if rest, begins := strings.CutPrefix(path, name+"."); begins && !c.path {
				return jsonscan.Find(c.jsonOf(&cells[position]), rest)
			}
		}
	}
	return nil
}

// epochJSON returns a time as a number in the unit that its column was declared with.
func epochJSON(k kind, micros int64) []byte {
	exponents := [kinds]string{kindTimestamp: "e-3", kindTimestampSeconds: "e-6"}
	return append(strconv.AppendInt(nil, micros, 10), exponents[k]...)
}

// putJSON fills the cell of a declared column, as plain JSON does.
func (c *carrier) putJSON(carried *carriedColumn, raw []byte) {
	s := c.to
	noted := len(s.misfits)
	_, fixed := s.putMember(&fieldColumns{all: []int{carried.position}, target: carried.position}, nil, raw, false)
	switch {
	case !carried.target:
		s.forgetMisfits(noted)
	case !fixed: // The first value decides whether a declared time has a zone.
		c.learn(carried, raw)
	}
}

// convert fills a cell from the row's original cell, as if the original column's type were the type of a writer.
func (c *carrier) convert(carried *carriedColumn, original int, from *datafile.Cell) {
	s := c.to
	column := &s.columns[carried.position]
	pair := [2]int{original, carried.position}
	if c.bindings[pair] == nil {
		byName := withoutAliases(column.Column) // A replacement keeps the names of nested columns.
		c.bindings[pair] = new(bind(decode.ColumnType(&c.stored.columns[original].Column), &byName, ""))
	}

	v := &c.converter
	v.lost, v.overflowed = 0, 0
	v.unheld, v.unheldValues = v.unheld[:0], 0
	v.convert(c.bindings[pair], from, &s.cells[carried.position])
	if v.overflowed != 0 && s.set != nil {
		s.set.overflow(column.key(), v.overflowed, s.at)
	}
	if !carried.target {
		return
	}

	whole := func() []byte { return c.stored.columns[original].jsonOf(from) }
	s.noteUnheld(column, v.unheld, whole)
	if v.lost > v.unheldValues {
		s.noteLostField(Unconverted, column, whole())
	}
}

func withoutAliases(c datafile.Column) datafile.Column {
	c.Aliases = nil
	c.Fields = slices.Clone(c.Fields)
	for i := range c.Fields {
		c.Fields[i] = withoutAliases(c.Fields[i])
	}
	return c
}
