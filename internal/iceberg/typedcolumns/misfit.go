package typedcolumns

import (
	"cmp"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Cause says what is wrong with a value of a record that was read. Tables store its number.
type Cause uint8

// The causes. Up to Missing, the most serious come first.
const (
	Placeholder    Cause = iota // Debezium has sent its placeholder instead of the value, so it is null
	Truncation                  // the record says that the database's table was emptied
	NoColumn                    // the field is beyond the limits
	LostNumber                  // a column of numbers cannot hold this one, so it is null
	IntegerAsText               // a text column holds a number, which therefore compares as text
	FractionAsText              // likewise, for a number that only a double holds
	BooleanAsText               // likewise
	ForcesText                  // only in files that await their conversion: the value has made its column text
	Unconverted                 // the value does not convert to its column's type, so it is null
	Missing                     // the value is text that means missing, so it is null
	Odd                         // the value is of another kind than nearly all of its field, so it is null
	NumberAsText                // every column of numbers would hold it; for other numbers, IntegerAsText and FractionAsText say which
	LocalTimeAsText
	ZonedTimeAsText
	ObjectAsText
	ArrayAsText

	Causes // one more than the highest cause
)

// AsText reports whether the cause is a number or a boolean in a text column.
func (c Cause) AsText() bool { return c == IntegerAsText || c == FractionAsText || c == BooleanAsText }

// IsLeftover reports whether a table keeps the values with this cause in MisfitsColumn.
func (c Cause) IsLeftover() bool {
	return c == NoColumn || c == LostNumber || c == Unconverted || c == Odd
}

// Misfit is a kind of value that does not fit its table.
type Misfit struct {
	Cause  Cause
	Column int // its id, or 0 if there is no column or it is not known
}

// MisfitValue is an occurrence of a Misfit.
type MisfitValue struct {
	Misfit
	JSON []byte // the value, if it is plain JSON; it aliases the record
	Path []byte // of a leftover, as in items[2].price; nil for other values
}

// Misfits counts what does not fit in some records. The zero value is empty.
type Misfits struct {
	Counts map[Misfit]int64
	// KeyForms holds the first two forms that the keys of change events have had, or zeros. See keyForm.
	KeyForms [2]uint32
	// Held counts, by id, the values in each column and nested field that is Auto.
	Held []int64
	// Spelled counts, by id, those of them that are text and spell a number or a boolean.
	Spelled []autotype.Spellings
	// LastField is the highest id in the columns of the records that have leftovers or placeholders.
	LastField int

	// Marks has those of each field, by its id. They are incomplete if IsUnchecked, which means that some of the records were
	// read by an engine or an earlier version.
	Marks       []autotype.Marks
	IsUnchecked bool
}

// Mark adds to a field's marks.
func (m *Misfits) Mark(id int, marks autotype.Marks) {
	if id >= len(m.Marks) {
		m.Marks = append(m.Marks, make([]autotype.Marks, id+1-len(m.Marks))...)
	}
	m.Marks[id] |= marks
}

// MarksOf returns a field's marks.
func (m *Misfits) MarksOf(id int) (marks autotype.Marks) {
	if id < len(m.Marks) {
		marks = m.Marks[id]
	}
	return marks
}

// Count adds n values of one kind.
func (m *Misfits) Count(kind Misfit, n int64) {
	if m.Counts == nil {
		m.Counts = map[Misfit]int64{}
	}
	m.Counts[kind] += n
}

// Add includes the counts of other records.
func (m *Misfits) Add(other *Misfits) {
	for kind, n := range other.Counts {
		m.Count(kind, n)
	}
	for _, form := range other.KeyForms {
		m.AddKeyForm(form)
	}
	for id, n := range other.Held {
		m.CountHeld(id, n)
	}
	for id, spellings := range other.Spelled {
		m.CountSpelled(id, spellings)
	}
	for id, marks := range other.Marks {
		m.Mark(id, marks)
	}
	m.LastField = max(m.LastField, other.LastField)
	m.IsUnchecked = m.IsUnchecked || other.IsUnchecked
}

// Kinds lists the kinds that were counted, the most serious first.
func (m *Misfits) Kinds() []Misfit {
	return slices.SortedFunc(maps.Keys(m.Counts), func(a, b Misfit) int {
		return cmp.Or(cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.Column, b.Column))
	})
}

// AddKeyForm notes the form of a key. It ignores 0.
func (m *Misfits) AddKeyForm(form uint32) {
	if m.KeyForms[0] == 0 {
		m.KeyForms[0] = form
	} else if m.KeyForms[1] == 0 && form != m.KeyForms[0] {
		m.KeyForms[1] = form
	}
}

// Misfits lists the values of the last record that do not fit. The list is valid until the next Split.
func (s *Shredder) Misfits() []MisfitValue { return s.misfits }

// Unfilled lists the reasons why the last record's key or value got no columns.
func (s *Shredder) Unfilled() []Reason {
	return slices.DeleteFunc(slices.Clone(s.reasons[:]), func(r Reason) bool { return r == filled })
}

// maxMisfits bounds the list of one record, which can repeat a field any number of times.
const maxMisfits = 4096

// note adds a misfit to the list. Beyond the limit, it adds only the first of each kind, so that none goes uncounted.
func (s *Shredder) note(cause Cause, column int, raw []byte) {
	kind := Misfit{cause, column}
	if len(s.misfits) >= maxMisfits {
		if s.overflowed[kind] {
			return
		}
		if s.overflowed == nil {
			s.overflowed = map[Misfit]bool{}
		}
		s.overflowed[kind] = true
	}
	s.misfits = append(s.misfits, MisfitValue{Misfit: kind, JSON: raw})
}

// forgetMisfits shortens the list to its first n.
func (s *Shredder) forgetMisfits(n int) {
	s.misfits = s.misfits[:n]
	s.overflowed = nil
}

// noteNull explains why a value of plain JSON has left its cell null.
func (s *Shredder) noteNull(c *Column, raw []byte) {
	var m member
	m.parse(raw)

	switch {
	case m.missing() && !s.isDatabaseNaN(raw):
		s.note(Missing, c.ID, raw)
	case isNumeric(c.Kind) && jsonscan.IsNumber(m.unquoted().raw):
		s.noteLostField(LostNumber, c, raw)
	default:
		s.noteLostField(Unconverted, c, raw)
	}
}

// isDatabaseNaN reports whether a value is a database's NaN, which Kafka Connect writes as a string. It is not missing.
func (s *Shredder) isDatabaseNaN(raw []byte) bool {
	return s.reader.readsEvents() && string(raw) == `"NaN"`
}

// noteLost is noteNull for a value that has a schema. The converter has just lost some of the values in it.
func (s *Shredder) noteLost(b *columnBinding, from *datafile.Cell, lost int) {
	c, v := &s.columns[b.position], &s.converter
	s.noteUnheld(c, v.unheld, func() []byte { return v.json(b.from, from) })

	switch {
	case lost == v.unheldValues:
	case from.Valid && b.from.Kind == datafile.String && !b.from.Numeric && decode.MeansMissing(from.Bytes):
		s.note(Missing, c.ID, nil)
	case from.Valid && isNumeric(c.Kind) && isNumeric(b.from.Kind):
		s.noteLostField(LostNumber, c, v.json(b.from, from))
	default:
		s.noteLostField(Unconverted, c, v.json(b.from, from))
	}
}

// noteUnheld notes the nested values that a converter has described.
func (s *Shredder) noteUnheld(c *Column, unheld []autotype.Remark, whole func() []byte) {
	for _, r := range unheld {
		if r.Problem == autotype.Blank {
			s.note(Missing, r.Field, r.JSON)
		}
	}
	s.noteNested(c, unheld, whole)
}

func isNumeric(k datafile.Kind) bool {
	return k == datafile.Int || k == datafile.Long || k == datafile.Float || k == datafile.Double || k == datafile.Decimal
}

func (m *member) missing() bool {
	return m.kind == kindString && m.holders != 0 && decode.MeansMissing(m.cell.Bytes)
}
