package typedcolumns

import (
	"bytes"
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// A leftover is a value for which the table's limits allow no column. An auto table keeps its leftovers in one map, from
// each value's path to its JSON. The table gets that column with its first leftover.

// MisfitsColumn is the name of that map.
const MisfitsColumn = "_kafka_misfits"

const (
	// maxLeftovers bounds the leftovers of one record. Only the raw value has the others.
	maxLeftovers = 100_000
	// maxPathBytes bounds the paths of one record's nested leftovers, each of which repeats the keys that lead to it.
	maxPathBytes = 4 << 20
)

// leftovers is what a Shredder needs to fill the map.
type leftovers struct {
	position int    // of the column among the shredder's, or none
	found    bool   // the current record may have a leftover
	paths    []byte // the text of its paths
	entries  []datafile.Cell
}

// HoldsLeftovers reports whether the column is the map of the values that have no column.
func (c Column) HoldsLeftovers() bool { return c.Source == Leftovers }

// addLeftoversColumn adds the map, unless the set has it. It does not count against the limit on columns.
func (s *Set) addLeftoversColumn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.target(field{source: Leftovers}) != nil {
		return
	}

	c := Column{Source: Leftovers}
	c.setType(datafile.Column{Kind: datafile.Map, Fields: []datafile.Column{{Kind: datafile.String}, {Kind: datafile.String}}})
	c.Name = s.freeName(MisfitsColumn)
	s.add(c)
}

// noteLeftover notes a value without a column. Its path begins at a position of s.leftovers.paths, and parent is the id
// of the struct that lacks the field, or 0 for the table.
func (s *Shredder) noteLeftover(parent, pathFrom int, raw []byte) {
	l := &s.leftovers
	l.found = true
	if len(s.misfits) < maxMisfits+maxLeftovers {
		s.misfits = append(s.misfits, MisfitValue{Misfit{NoColumn, parent}, raw, l.paths[pathFrom:]})
	}
}

// noteWholeField notes the value of a top-level field as a leftover.
func (s *Shredder) noteWholeField(parent int, name, raw []byte) {
	from := len(s.leftovers.paths)
	s.leftovers.paths = autotype.AppendName(s.leftovers.paths, name)
	s.noteLeftover(parent, from, raw)
}

// noteNested notes the values that the remarks on a column's value find without a field. If they are too many to list,
// it notes the whole value instead.
func (s *Shredder) noteNested(c *Column, remarks []autotype.Remark, whole func() []byte) {
	l := &s.leftovers
	name := []byte(cmp.Or(c.Field, c.Name))
	noted, pathBytes := len(s.misfits), len(l.paths)
	for _, r := range remarks {
		if r.Problem != autotype.Outgrown && r.Problem != autotype.TooLarge {
			continue
		}

		from := len(l.paths)
		l.paths = r.Path.AppendTo(autotype.AppendName(l.paths, name))
		if len(remarks) >= autotype.MaxRemarks || len(l.paths) > maxPathBytes {
			s.misfits, l.paths = s.misfits[:noted], l.paths[:pathBytes]
			s.noteWholeField(c.ID, name, whole())
			return
		}
		s.noteLeftover(r.Field, from, r.JSON)
	}
}

// putLeftovers fills the map with the current record's leftovers. If the set should have that column and lacks it, the
// set gets it, and fits is false.
func (s *Shredder) putLeftovers() (fits bool) {
	l := &s.leftovers
	if !l.found || !slices.ContainsFunc(s.misfits, func(m MisfitValue) bool { return m.Cause == NoColumn }) {
		return true
	}
	if l.position != none {
		s.cells[l.position] = l.cell(s.misfits)
		return true
	}

	// A value is no leftover as long as the set can still learn a column for it.
	mayAdd := s.set.Auto() && s.format.Leftovers
	if !mayAdd || s.Stale() || s.MustLearn() {
		return true
	}
	s.set.addLeftoversColumn()
	return false
}

// cell returns the map of the leftovers among some misfits.
func (l *leftovers) cell(misfits []MisfitValue) datafile.Cell {
	l.entries = l.entries[:0]
	for _, m := range misfits {
		if m.Cause != NoColumn {
			continue
		}

		text := m.JSON
		if !utf8.Valid(text) { // Engines refuse a file with such text.
			text = bytes.ToValidUTF8(text, []byte(string(utf8.RuneError)))
		}
		l.entries = append(l.entries, datafile.Cell{Valid: true, Bytes: m.Path}, datafile.Cell{Valid: text != nil, Bytes: text})
	}

	cell := datafile.Cell{Valid: true, Items: l.entries}
	decode.UniqueKeys(&cell)
	return cell
}

// HasNewerField reports whether the column has, or is, a struct with the id parent that has a field with an id above
// lastID.
func (c Column) HasNewerField(parent, lastID int) (found bool) {
	isNewer := func(f datafile.Column) bool { return f.ID > lastID }
	walkFields(&c.Column, func(f *datafile.Column) {
		found = found || (f.ID == parent && slices.ContainsFunc(f.Fields, isNewer))
	})
	return found
}
