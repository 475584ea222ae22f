package typedcolumns

import (
	"iter"
	"slices"

	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Learn adds and widens columns so that they hold values of plain JSON, and reports whether it changed any. It does not
// retain the values.
func (s *Set) Learn(values iter.Seq[[]byte]) bool {
	return s.learnObjects(func(yield func(Source, *part) bool) {
		values(func(value []byte) bool { return yield(Value, &part{object: payload(value)}) })
	})
}

// learnObjects adds and widens columns for JSON objects, and reports whether it changed any. It merges the needs of all
// objects before it changes a column, so that 10 followed by 19.99 gives a double at once, without a widening.
func (s *Set) learnObjects(objects iter.Seq2[Source, *part]) bool {
	if s.auto {
		return s.learnAuto(objects)
	}

	var needs, found []need
	var order []field
	positions := map[field]int{}

	for source, p := range objects {
		found = s.unmet(found[:0], source, p)
		earlier := len(needs)
		for _, n := range found {
			if i, ok := positions[n.field]; ok {
				needs[i].add(&n)
			} else if n.known || len(needs) < s.limits.Columns {
				positions[n.field] = len(needs)
				needs = append(needs, n)
			}
		}
		if len(needs) > earlier {
			order = s.appendMembers(order, source, p.object)
		}
	}
	if len(needs) == 0 {
		return false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range order {
		s.rank(f)
	}

	before := s.version
	for _, n := range needs {
		s.meet(n)
	}
	return s.version > before
}

// appendMembers adds an object's fields to a list without duplicates. It includes those that are null, so that their
// columns keep their places if the first value comes later.
func (s *Set) appendMembers(list []field, source Source, object []byte) []field {
	jsonscan.Members(object, func(name, _ []byte) {
		withinLimits := len(list) < s.limits.Columns && len(name) <= s.limits.NameBytes
		if f := (field{source, string(name)}); withinLimits && !slices.Contains(list, f) {
			list = append(list, f)
		}
	})
	return list
}

// rank returns a field's place in the order in which the set has met its fields, and gives a new field the next place.
// New columns are added to the table's schema in this order.
func (s *Set) rank(f field) int {
	if s.ranks[f] == 0 {
		s.ranks[f] = len(s.ranks) + 1
	}
	return s.ranks[f]
}

// unmet returns a need for each field of a JSON object whose value the columns do not hold, and for which the limits
// and the format allow a change. list must be empty, and only lends its memory.
func (s *Set) unmet(list []need, source Source, p *part) []need {
	s.mu.RLock()
	defer s.mu.RUnlock()
	adds, _ := s.format.adds(source)

	object := jsonscan.Members(p.object, func(name, raw []byte) {
		c := s.target(field{source, string(name)})
		if !adds && (c == nil || c.input == schemaOnly) {
			return
		}
		if c == nil && (!s.canAddColumn(len(name)) || len(list) >= s.limits.Columns) {
			return
		}

		var m member
		m.parse(raw)
		hasColumn := c != nil && c.input != schemaOnly && c.staysFor(&m)
		if m.holders == 0 || hasColumn {
			return
		}

		n := newNeed(field{source, string(name)}, &m, p.at)
		n.known = c != nil
		if i := slices.IndexFunc(list, func(o need) bool { return o.field == n.field }); i >= 0 {
			list[i].add(&n)
		} else {
			list = append(list, n)
		}
	})
	if !object {
		return list[:0]
	}
	return list
}

// staysFor reports whether a value of plain JSON leaves the column's type as it is.
func (c *Column) staysFor(m *member) bool {
	return c.fixedType() || m.holders.has(c.kind) || (nullIfMissing.has(c.kind) && m.missing())
}

// canAddColumn reports whether the limits allow a column for one more field.
func (s *Set) canAddColumn(nameBytes int) bool {
	return nameBytes > 0 && nameBytes <= s.limits.NameBytes && s.freeColumns() > 0
}

// freeColumns returns how many more fields may get a column.
func (s *Set) freeColumns() int {
	return s.limits.Columns - len(s.fields) + len(s.fields[field{source: Leftovers}])
}

// meet adds or widens a column so that it holds the values of a need. It checks the column again, because another
// partition may have changed it since the need was found. The caller holds s.mu.
//
// A field has one column, so that a sum over it misses no value. That column only ever widens here: a long to a double,
// and anything to text. Text holds every value, so a field costs at most two backfills, whatever its records have.
func (s *Set) meet(n need) {
	switch c := s.target(n.field); {
	case c == nil && s.canAddColumn(len(n.field.name)):
		added := Column{Field: n.field.name, Source: n.field.source, Retyped: n.retyping(), BeganBlank: n.isBlank()}
		added.Name = s.plainName(n.field)
		added.setKind(n.narrowest())
		s.add(added)
	case c != nil && c.input == schemaOnly: // A schema has made the column. From now on it reads plain JSON too.
		c.input = schemaOrJSON
		s.version++
	case c == nil || c.fixedType() || n.holders.has(c.kind): // no room for a column, a declared type, or wide enough
	case c.kind == kindLong && n.holders.has(kindDouble):
		s.widen(*c, kindDouble)
	default:
		// Text is chosen over a null, which would hide real values, such as a postal code with a letter.
		text := *c
		text.setKind(kindString)

		// Retyped.From is the type that korvet suggests to declare. If the values include a fraction, that is double.
		needsDouble := c.kind == kindLong && n.fraction
		s.widenFor(n.culprit(c.kind), text)
		if needsDouble {
			s.target(n.field).Retyped.From = kindOf[kindDouble].name
		}
	}
}
