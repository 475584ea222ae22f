package typedcolumns

import (
	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// autoShredder is what a Shredder needs for the plain JSON that package autotype reads.
type autoShredder struct {
	isFull  bool             // the set adds no more columns
	hasRoom bool             // the set would add an Empty column
	plans   []*autotype.Plan // by column; nil unless it is Auto
	reader  autotype.Reader

	// folded has the columns that a member fills if none has its exact name, by that name in lower case. The entry is nil
	// for a field whose column is Empty.
	folded [sources]map[string]*fieldColumns
	// empties has the ids of the Empty columns, by the same names.
	empties map[field]int
	// deferred are the members of the current object that have no column under their exact names.
	deferred []rawMember
	// mayRepeat is set if the current object may have a name twice.
	mayRepeat bool
}

type rawMember struct{ name, raw []byte }

// indexAuto prepares the shredder for the columns, including those that files lack.
func (s *Shredder) indexAuto(all []Column) {
	a := &s.auto
	for i := range s.columns {
		if c := &s.columns[i]; c.Auto() {
			a.plans[i] = autotype.NewPlan(&c.Column, func(f *datafile.Column) autotype.Conversion {
				return declarationOf(f).coercion().read
			})
		}
	}

	for source := range sources {
		a.folded[source] = map[string]*fieldColumns{}
	}
	a.empties = map[field]int{}
	for _, c := range all {
		if c.Role == Empty {
			a.empties[field{c.Source, autotype.Fold(c.Field)}] = c.ID
			a.folded[c.Source][autotype.Fold(c.Field)] = nil
		}
	}
	for source, objects := range s.objects {
		for name, f := range objects {
			if len(f.all) == 1 && a.plans[f.target] != nil && autotype.HoldsTimes(s.columns[f.target].Kind) {
				f.times = s.columns[f.target].Kind
			}

			other := a.folded[source][autotype.Fold(name)]
			if len(f.all) > 0 && (other == nil || s.columns[f.target].Field < s.columns[other.target].Field) {
				a.folded[source][autotype.Fold(name)] = f
			}
		}
	}
}

// deferMember keeps a member without a column for putDeferred. f is nil unless paths begin with the member.
func (s *Shredder) deferMember(f *fieldColumns, name, raw []byte) {
	if s.format.DeclaredOnly {
		return
	}

	if f != nil {
		name = []byte(f.name)
	}
	s.auto.deferred = append(s.auto.deferred, rawMember{name, raw})
}

// putDeferred fills the columns that have the deferred members' names in another case. If the object has filled such a
// column already, the member needs one of its own. The results are those of putObject.
func (s *Shredder) putDeferred(source Source, adds bool) (unfit int, fits bool) {
	fits = true
	for i, m := range s.auto.deferred {
		f, known := s.auto.folded[source][autotype.Fold(string(m.name))]
		if jsonscan.IsNull(m.raw) {
			getsEmptyColumn := !known && adds && s.auto.hasRoom
			fits = fits && !getsEmptyColumn
			continue
		}

		s.auto.mayRepeat = s.auto.mayRepeat || i+1 < len(s.auto.deferred)
		if f != nil && (s.cells[f.target].Valid || s.cells[f.target].Lost) {
			f = nil
		}
		if held, fixed := s.putMember(f, m.name, m.raw, adds); !held {
			getsNoColumn := f == nil && (!adds || s.auto.isFull)
			fits = fits && (fixed || getsNoColumn)
			unfit++
		}
	}
	return unfit, fits
}

// putAuto fills the cell of an Auto column. The shredder's reader then has the remarks.
func (s *Shredder) putAuto(position int, raw []byte) {
	s.auto.reader.Arena = &s.converter.arena
	s.auto.reader.Read(s.auto.plans[position], raw, &s.cells[position])
}

var (
	lossCauses = [...]Cause{
		autotype.Outgrown: NoColumn, autotype.Odd: Odd, autotype.Invalid: Unconverted, autotype.TooLarge: Unconverted,
		autotype.Excess: LostNumber,
	}
	textCauses = [autotype.Families]Cause{
		autotype.Booleans: BooleanAsText, autotype.Numbers: NumberAsText, autotype.LocalTimes: LocalTimeAsText,
		autotype.ZonedTimes: ZonedTimeAsText, autotype.Objects: ObjectAsText, autotype.Arrays: ArrayAsText,
	}
	numberCauses = [...]Cause{autotype.WideInteger: IntegerAsText, autotype.Fraction: FractionAsText}
)

// noteRemarks notes the misfits of a value that an Auto column has read. The results are those of putMember.
func (s *Shredder) noteRemarks(position int, raw []byte, remarks []autotype.Remark) (held, fixed bool) {
	held, fixed = true, true
	for i := range remarks {
		r := &remarks[i]
		if r.Problem == autotype.Blank && r.Field == s.columns[position].ID && s.isDatabaseNaN(r.JSON) {
			r.Problem = autotype.Invalid
		}

		switch {
		case r.Number != autotype.AnyNumber:
			s.note(numberCauses[r.Number], r.Field, r.JSON)
		case r.Problem == autotype.AsText:
			s.note(textCauses[r.Family], r.Field, r.JSON)
		case r.Problem == autotype.Outgrown, r.Problem == autotype.Widens:
			held, fixed = false, false
		case r.Problem == autotype.Blank:
			s.note(Missing, r.Field, r.JSON)
			held = false
		default:
			held = false
		}
	}

	if !held {
		s.noteNested(&s.columns[position], remarks, func() []byte { return raw })
	}
	return held, fixed
}

// countHeld adds the last record's cells to the counts of its file.
func (s *Shredder) countHeld(m *Misfits) {
	m.CountHeld(s.lastID, 0)
	m.CountSpelled(s.lastID, autotype.Spellings{})
	for i, plan := range s.auto.plans {
		if plan != nil && s.cells[i].Valid {
			plan.Count(&s.cells[i], m.Held, m.Spelled)
		}
	}
}

// CountHeld adds n values that a field holds.
func (m *Misfits) CountHeld(id int, n int64) {
	if id >= len(m.Held) {
		m.Held = append(m.Held, make([]int64, id+1-len(m.Held))...)
	}
	m.Held[id] += n
}

// CountSpelled adds cells of a text field that spell values of other families.
func (m *Misfits) CountSpelled(id int, more autotype.Spellings) {
	if id >= len(m.Spelled) {
		m.Spelled = append(m.Spelled, make([]autotype.Spellings, id+1-len(m.Spelled))...)
	}
	m.Spelled[id].Add(more)
}

// SpelledIn returns the counts of CountSpelled.
func (m *Misfits) SpelledIn(id int) (s autotype.Spellings) {
	if id < len(m.Spelled) {
		s = m.Spelled[id]
	}
	return s
}

// CountsOf returns the counts of a column, or of a field nested in it.
func (m *Misfits) CountsOf(id int) (c autotype.Counts) {
	if id < len(m.Held) {
		c.Held = m.Held[id]
	}
	c.Odd = m.Counts[Misfit{Odd, id}]
	for family := autotype.Texts + 1; family < autotype.Families; family++ {
		c.AsText[family] = m.Counts[Misfit{textCauses[family], id}]
	}
	c.WideIntegers = m.Counts[Misfit{IntegerAsText, id}]
	c.Fractions = m.Counts[Misfit{FractionAsText, id}]
	c.AsText[autotype.Numbers] += c.WideIntegers + c.Fractions
	c.IncludeQuoted(m.SpelledIn(id))
	return c
}
