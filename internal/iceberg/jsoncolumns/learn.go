package jsoncolumns

import (
	"iter"
	"math/bits"
	"slices"

	"github.com/korvet-io/korvet/internal/jsonscan"
)

// Learn adds and widens columns so that they hold values of plain JSON, and reports whether it changed any. It does not
// retain the values.
func (s *Set) Learn(values iter.Seq[[]byte]) bool {
	return s.learnObjects(func(yield func(Source, []byte) bool) {
		values(func(value []byte) bool { return yield(Value, payload(value)) })
	})
}

func (s *Set) learnObjects(objects iter.Seq2[Source, []byte]) bool {
	var needs, found []need
	positions := map[field]int{}
	for source, object := range objects {
		found = s.unmet(found[:0], source, object)
		for _, n := range found {
			if i, ok := positions[n.field]; ok {
				needs[i].holders &= n.holders
				needs[i].fraction = needs[i].fraction || n.fraction
			} else if n.known || len(needs) < s.limits.Columns {
				positions[n.field], needs = len(needs), append(needs, n)
			}
		}
	}
	if len(needs) == 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.version
	for _, n := range needs {
		s.meet(n)
	}
	return s.version > before
}

// need describes values of a field that its column does not hold.
type need struct {
	field    field
	holders  kindSet // the kinds that hold all of them
	fraction bool    // one is written with a fraction or an exponent
	known    bool    // the field has a column, so limits do not apply
}

// unmet appends the needs of one value to an empty list, one for each field.
func (s *Set) unmet(list []need, source Source, value []byte) []need {
	s.mu.RLock()
	defer s.mu.RUnlock()
	adds, _ := s.format.adds(source)
	object := jsonscan.Members(value, func(name, raw []byte) {
		c := s.target(field{source, string(name)})
		if !adds && (c == nil || c.input == schemaOnly) {
			return
		}
		if c == nil && (!s.canAddColumn(len(name)) || len(list) >= s.limits.Columns) {
			return
		}
		var m member
		m.parse(raw)
		hasColumn := c != nil && c.input != schemaOnly && (c.fixedType() || m.holders.has(c.kind))
		if m.holders == 0 || hasColumn {
			return
		}
		n := need{field{source, string(name)}, m.holders, m.kind == kindDouble, c != nil}
		if i := slices.IndexFunc(list, func(o need) bool { return o.field == n.field }); i >= 0 {
			list[i].holders &= n.holders
		} else {
			list = append(list, n)
		}
	})
	if !object {
		return list[:0]
	}
	return list
}

// canAddColumn reports whether the limits allow a column for one more field.
func (s *Set) canAddColumn(nameBytes int) bool {
	return nameBytes > 0 && nameBytes <= s.limits.NameBytes && len(s.fields) < s.limits.Columns
}

// meet adds or widens a column, unless another partition has done so meanwhile.
func (s *Set) meet(n need) {
	switch c := s.target(n.field); {
	case c == nil && s.canAddColumn(len(n.field.name)):
		k := kind(bits.TrailingZeros8(uint8(n.holders))) // kinds are ordered from narrow to wide
		if n.fraction && n.holders.has(kindDouble) {
			k = kindDouble
		}
		added := Column{Field: n.field.name, Source: n.field.source}
		added.Name = s.plainName(n.field)
		added.setKind(k)
		s.add(added)
	case c != nil && c.input == schemaOnly:
		c.input = schemaOrJSON
		s.version++
	case c == nil || c.fixedType() || n.holders.has(c.kind):
	case c.kind == kindLong && n.holders.has(kindDouble):
		s.widen(*c, kindDouble)
	default:
		s.widen(*c, kindString)
	}
}
