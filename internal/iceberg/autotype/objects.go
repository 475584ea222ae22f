package autotype

import (
	"regexp"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// An object is a struct unless its keys are data, such as ids or dates. These limits recognize such keys by their number.
const (
	// Beyond manyFields, a struct whose fields are alike becomes a map. DuckDB has the same limit.
	manyFields = 200
	// So does one with more than fewFields that are nested, once they have manyLeaves primitive fields in all.
	fewFields, manyLeaves = 16, 400
	// Beyond maxFields, any struct becomes a map, if necessary of text.
	maxFields = 500
)

// dataKey matches the names that no programmer gives a field: those without a letter, e-mail addresses, UUIDs and hashes.
var dataKey = regexp.MustCompile(`^(?:\PL*|.+@.+\..+|[0-9a-fA-F-]{32,})$`)

// Group is the members of some objects that fill one field.
type Group struct {
	Name  string // of the first member
	Field int    // the index of the field, or -1 for a new one
	// Splits is the index of a field that has held the values of this new one so far, or -1.
	Splits int
	*Shape
}

// GroupMembers says which field each member fills, given the fields that exist. Names that differ only in case share a
// field, unless one object has had values under both. Groups are in the order of their first members.
func GroupMembers(fields []datafile.Column, members []*Member) (groups []Group) {
	exact, folded := indexFields(fields)
	byField := map[int]int{}   // the group of each existing field
	byFold := map[string]int{} // the first group of a new field, by its name in lower case
	add := func(g Group) int {
		groups = append(groups, g)
		return len(groups) - 1
	}

	for _, m := range members {
		field, isExact := exact[m.Name]
		similar, isSimilar := folded[Fold(m.Name)]
		if !isExact && isSimilar {
			field = similar
		}
		i, grouped := byFold[Fold(m.Name)]
		own := Group{Name: m.Name, Field: -1, Splits: -1, Shape: &m.Shape}

		switch {
		case isExact || (isSimilar && !m.Twin):
			i, grouped = byField[field]
			if !grouped {
				own.Field = field
				byField[field] = add(own)
			}
		case isSimilar:
			own.Splits = similar
			add(own)
			continue
		case !grouped:
			byFold[Fold(m.Name)] = add(own)
		case m.Twin:
			add(own)
			continue
		}

		if grouped {
			groups[i].Shape = merged(groups[i].Shape, &m.Shape)
		}
	}
	return groups
}

func merged(a, b *Shape) *Shape {
	both := &Shape{}
	both.Merge(a)
	both.Merge(b)
	return both
}

// valuedGroups is GroupMembers without the members that have been null.
func valuedGroups(fields []datafile.Column, s *Shape) []Group {
	return GroupMembers(fields, slices.DeleteFunc(slices.Clone(s.members), func(m *Member) bool { return m.IsNull() }))
}

func (r *Rules) admits(name string) bool { return name != "" && len(name) <= r.NameBytes }

// withFields returns a struct's fields followed by new ones, which have their members' names so far. A field that cannot
// have that name gets another, and remembers it. It chooses last, so that log.level does not take the name of log_level.
func (r *Rules) withFields(fields, added []datafile.Column) []datafile.Column {
	named := slices.Clone(fields)
	for _, last := range []bool{false, true} {
		for i := range added {
			f := &added[i]
			member := MemberNames(f)[0]
			if isRespelled := r.Name(nil, member) != member; isRespelled != last {
				continue
			}

			f.Name = r.Name(named, member)
			if f.Name != member {
				f.Aliases = []string{member}
			}
			named = append(named, *f)
		}
	}
	return slices.Concat(fields, added)
}

func (r *Rules) typeOfObjects(name string, s *Shape) datafile.Column {
	groups := valuedGroups(nil, s)
	if len(groups) == 0 && (s.entries == nil || s.entries.IsNull()) {
		return Objects.narrowest(name)
	}

	isField := func(g Group) bool { return !dataKey.MatchString(g.Name) }
	unnamable := func(g Group) bool { return !r.admits(g.Name) }
	if s.entries != nil || !slices.ContainsFunc(groups, isField) || slices.ContainsFunc(groups, unnamable) {
		return r.mapFor(name, s.values())
	}

	var fields []datafile.Column
	for _, g := range groups {
		fields = append(fields, r.typeOf(g.Name, g.Shape))
	}
	c := datafile.Column{Name: name, Kind: datafile.Struct, Fields: r.withFields(nil, fields)}
	if isLarge(&c) {
		if m, better := r.asMap(&c, s.values()); better {
			return m
		}
	}
	return c
}

// mapFor returns a map of some values. Its values are never undecided, which would mean an object without any.
func (r *Rules) mapFor(name string, values *Shape) datafile.Column {
	value := r.typeOf("", values)
	value.Undecided = false
	return mapOf(name, value)
}

func isLarge(c *datafile.Column) bool {
	return len(c.Fields) > manyFields || (len(c.Fields) > fewFields && c.Leaves() > manyLeaves)
}

// asMap returns the map for the values of a large struct, and whether it should take the struct's place.
func (r *Rules) asMap(c *datafile.Column, values *Shape) (_ datafile.Column, better bool) {
	m := r.mapFor(c.Name, values)
	oneFamily := values.Family() != Texts || rare(values.total()-values.counts[Texts], values.total())
	sharesFields := 4*m.Leaves() <= c.Leaves()
	return m, (oneFamily && sharesFields) || len(c.Fields) > maxFields
}

func (r *Rules) fitStruct(c datafile.Column, s *Shape) datafile.Column {
	groups := valuedGroups(c.Fields, s)
	added := slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return g.Field >= 0 || !r.admits(g.Name) })
	if m, better := r.outgrowsStruct(&c, added, s); better {
		r.Leaves += c.Leaves() - m.Leaves()
		return r.replace(c, m)
	}

	c.Fields = slices.Clone(c.Fields)
	for _, g := range groups {
		if g.Field >= 0 {
			c.Fields[g.Field] = r.fit(c.Fields[g.Field], g.Shape)
		}
	}

	var fields []datafile.Column
	for _, g := range added {
		if r.Leaves+r.Spare <= 0 {
			break
		}
		fields = append(fields, r.Create(g.Name, g.Shape))
		r.note(InPlace)
		if g.Splits >= 0 {
			r.note(Replaced)
		}
	}
	c.Fields = r.withFields(c.Fields, fields)
	return c
}

// outgrowsStruct is asMap for a struct that is about to gain fields.
func (r *Rules) outgrowsStruct(c *datafile.Column, added []Group, s *Shape) (_ datafile.Column, better bool) {
	hasUnnamed := s.entries != nil && !s.entries.IsNull()
	if (len(added) == 0 && !hasUnnamed) || c.HasDeclaredType() {
		return datafile.Column{}, false
	}

	grown := *c
	grown.Fields = slices.Clone(c.Fields)
	for _, g := range added {
		grown.Fields = append(grown.Fields, r.typeOf("", g.Shape))
	}
	if !isLarge(&grown) && !hasUnnamed {
		return datafile.Column{}, false
	}

	m, better := r.asMap(&grown, merged(shapeOf(c).values(), s.values()))
	if m.Leaves() > c.Leaves()+max(r.Leaves, 0) {
		m = mapOf(c.Name, text(""))
	}
	return m, better || hasUnnamed
}
