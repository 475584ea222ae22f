package autotype

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Change says what a column's new type asks of its table.
type Change uint8

// The changes, in ascending order.
const (
	Unchanged Change = iota
	InPlace          // the rows that were written so far have the right cells
	Replaced         // the column needs new ids, and a backfill
)

// Rules chooses and adapts the types of a table's columns. The fields that it adds have no ids.
type Rules struct {
	// Leaves is how many primitive fields may still be added, and each change lowers it. Below zero, a new field keeps
	// only its outermost level. Structs gain such fields until it has fallen by Spare more.
	Leaves    int
	Spare     int
	NameBytes int // a member with a longer name gets no field
	// Name returns the name for a new field of a struct.
	Name func(siblings []datafile.Column, member string) string

	change Change
}

// rare reports whether some of a field's values are too few to make it text: at most one in a hundred, or a single one
// among ten or more.
func rare(some, all int64) bool { return 100*some <= all || (some == 1 && all >= 10) }

// Family returns the family of all but rare values, or else Texts.
func (s *Shape) Family() Family {
	counts := s.withQuoted()
	most := Family(slices.Index(counts[:], slices.Max(counts[:])))
	if all := s.total(); !rare(all-counts[most], all) {
		return Texts
	}
	return most
}

// Create returns a column for some values, and charges its primitive fields. If the table has no room for them
// all, the column keeps its outermost level and has JSON text in it.
func (r *Rules) Create(name string, s *Shape) datafile.Column {
	c := r.typeOf(name, s)
	if c.Leaves() > max(r.Leaves, 2) {
		if c.Kind == datafile.List {
			c = listOf(name, text(""))
		} else {
			c = mapOf(name, text(""))
		}
	}

	r.Leaves -= c.Leaves()
	return c
}

// typeOf returns the column for some values, regardless of the room in the table. s may be nil.
func (r *Rules) typeOf(name string, s *Shape) datafile.Column {
	if !s.Decides() {
		return Undecided(name)
	}

	family := s.Family()
	switch family {
	case Objects:
		return r.typeOfObjects(name, s)
	case Arrays:
		return listOf(name, r.typeOf("", s.elements))
	}

	c := family.narrowest(name)
	s.needs.widen(&c)
	return c
}

// Fit returns a column that holds the values of c, and those of a shape that are not odd. It does not modify c's fields.
func (r *Rules) Fit(c datafile.Column, s *Shape) (datafile.Column, Change) {
	r.change = Unchanged
	c = r.fit(c, s)
	return c, r.change
}

func (r *Rules) note(change Change) { r.change = max(r.change, change) }

func (r *Rules) fit(c datafile.Column, s *Shape) datafile.Column {
	switch {
	case !s.Decides() || c.DeclaredType != "":
	case c.Undecided:
		return r.decide(c, s)
	case c.Kind == datafile.Struct:
		return r.fitStruct(c, s)
	case c.Kind == datafile.Map && hasOwnRule(&c):
		return r.fitMap(c, s)
	case c.Kind == datafile.List:
		c.Fields = []datafile.Column{r.fit(c.Fields[0], s.elements)}
	case s.needs.widens(&c):
		before := c.Kind
		s.needs.widen(&c)
		r.note(InPlace)
		if isPromotion := before == datafile.Float || c.Kind == datafile.Long; !isPromotion {
			r.note(Replaced)
		}
	}
	return c
}

// decide gives an undecided field, or an object that has had no values, the type of its first real values.
func (r *Rules) decide(c datafile.Column, s *Shape) datafile.Column {
	r.Leaves += c.Leaves()
	decided := r.Create(c.Name, s)
	if decided.Kind != datafile.String {
		return r.replace(c, decided)
	}

	r.note(InPlace)
	c.Undecided = false
	return c
}

// replace returns another type for a field.
func (r *Rules) replace(c, with datafile.Column) datafile.Column {
	r.note(Replaced)
	with.Name, with.Aliases = c.Name, c.Aliases
	with.Defaults = c.Defaults
	return with
}

func (r *Rules) fitMap(c datafile.Column, s *Shape) datafile.Column {
	values := s.values()
	if c.Fields[1].Undecided && !values.IsNull() {
		return r.decide(c, s.onlyObjects())
	}

	c.Fields = []datafile.Column{c.Fields[0], r.fit(c.Fields[1], values)}
	return c
}

// onlyObjects returns the shape without its other families.
func (s *Shape) onlyObjects() *Shape {
	objects := *s
	objects.counts = [Families]int64{Objects: s.counts[Objects]}
	objects.quoted = [Families]int64{}
	return &objects
}
