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

// A leftover is a value that no cell has, because it does not fit its column or the table's limits allow it none. A
// table keeps its leftovers in one map, from each value's path to its JSON. It gets that column with its first leftover.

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

// HoldsLeftovers reports whether the column is the map of the leftovers.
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

// leftoversBecomeText reports whether there are leftovers, and a review gives each of them a cell in a text field.
func (m *Misfits) leftoversBecomeText() (found bool) {
	for kind := range m.Counts {
		if !kind.Cause.IsLeftover() {
			continue
		}
		if counts := m.CountsOf(kind.Column); kind.Cause != Odd || !counts.AreMixed() {
			return false
		}
		found = true
	}
	return found
}

// noteLeftover notes a value whose path begins at a position of s.leftovers.paths. With NoColumn, the misfit's column is
// the struct that lacks the field, or 0 for the table.
func (s *Shredder) noteLeftover(kind Misfit, pathFrom int, raw []byte) {
	l := &s.leftovers
	l.found = true
	if len(s.misfits) >= maxMisfits+maxLeftovers {
		s.note(kind.Cause, kind.Column, raw)
		return
	}
	s.misfits = append(s.misfits, MisfitValue{kind, raw, l.paths[pathFrom:]})
}

// noteWholeField notes the value of a top-level field as a leftover.
func (s *Shredder) noteWholeField(kind Misfit, name, raw []byte) {
	from := len(s.leftovers.paths)
	s.leftovers.paths = autotype.AppendName(s.leftovers.paths, name)
	s.noteLeftover(kind, from, raw)
}

// noteLostField is noteWholeField for a field whose column lacks all or a part of its value.
func (s *Shredder) noteLostField(cause Cause, c *Column, raw []byte) {
	s.noteWholeField(Misfit{cause, c.ID}, []byte(cmp.Or(c.Field, c.Name)), raw)
}

// noteNested notes the losses among the remarks on a column's value. If they are too many for the map, the whole value
// takes their place there.
func (s *Shredder) noteNested(c *Column, remarks []autotype.Remark, whole func() []byte) {
	l := &s.leftovers
	noted, pathBytes := len(s.misfits), len(l.paths)
	if len(remarks) < autotype.MaxRemarks && s.noteWithPaths(c, remarks) {
		return
	}

	s.forgetMisfits(noted)
	l.paths = l.paths[:pathBytes]
	for _, r := range remarks {
		switch {
		case !r.Problem.IsLoss():
		case len(s.misfits) == noted:
			s.noteWholeField(Misfit{lossCauses[r.Problem], r.Field}, []byte(cmp.Or(c.Field, c.Name)), whole())
		default:
			s.note(lossCauses[r.Problem], r.Field, r.JSON)
		}
	}
}

// noteWithPaths notes each loss as a leftover. It returns false if their paths are too long.
func (s *Shredder) noteWithPaths(c *Column, remarks []autotype.Remark) bool {
	l := &s.leftovers
	name := []byte(cmp.Or(c.Field, c.Name))
	for _, r := range remarks {
		if !r.Problem.IsLoss() {
			continue
		}

		from := len(l.paths)
		l.paths = r.Path.AppendTo(autotype.AppendName(l.paths, name))
		if len(l.paths) > maxPathBytes {
			return false
		}
		s.noteLeftover(Misfit{lossCauses[r.Problem], r.Field}, from, r.JSON)
	}
	return true
}

// putLeftovers fills the map with the current record's leftovers. If the set should have that column and lacks it, the
// set gets it, and fits is false.
func (s *Shredder) putLeftovers() (fits bool) {
	l := &s.leftovers
	if !l.found || !slices.ContainsFunc(s.misfits, func(m MisfitValue) bool { return m.Path != nil }) {
		return true
	}
	if l.position != none {
		s.cells[l.position] = l.cell(s.misfits)
		return true
	}

	mayAdd := s.set != nil && s.format.Leftovers
	if !mayAdd || s.Stale() {
		return true
	}

	// A value is no leftover as long as the set can still learn a column for it.
	if !s.MustLearn() {
		s.set.addLeftoversColumn()
	}
	return false
}

// cell returns the map of the leftovers among some misfits.
func (l *leftovers) cell(misfits []MisfitValue) datafile.Cell {
	l.entries = l.entries[:0]
	for _, m := range misfits {
		if m.Path == nil {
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
