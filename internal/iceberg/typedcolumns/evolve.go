package typedcolumns

import (
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
)

// Declare applies a topic's declared types, given as type names by field. A column gets a pending replacement if its
// declared type changes, or if plain JSON must decide its type because the declaration is gone. So does a field that an
// earlier version of korvet spread over one column for each type, which have the role Variant.
func (s *Set) Declare(types map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	source := s.format.valueSource()
	if s.auto {
		types = s.withFieldNames(types, source)
	}
	if s.format.NestedTypes && !s.format.RawValues {
		s.declared = map[string]string{}
		maps.Copy(s.declared, types)
	}

	for _, name := range slices.Sorted(maps.Keys(types)) {
		s.declareField(field{source, name}, types[name])
	}
	if s.format.RawValues { // the columns that are left from another format keep their types
		return
	}
	defer s.declareNested(s.nextID)

	// What remains are the fields without a declaration, including those whose declaration was removed.
	for _, c := range slices.Clone(s.list) {
		if c.Role != Primary || c.Source != source || types[c.Field] != "" {
			continue
		}
		switch target := s.target(c.key()); {
		case target.path: // It stays declared, because only a declaration fills a path.
		case target.origin == declared && s.auto:
			s.inferAgain(*target)
		case target.origin == declared && target.input != plainJSON: // The next schema widens it if necessary.
			target.origin = widened
			s.version++
		case target.origin == declared:
			s.widen(*target, min(c.kind, kindString)) // The kinds after kindString are never inferred, and become text.
		case !target.fixedType() && target.origin == inferred:
			if k := s.commonKind(c); k != c.kind {
				s.widen(c, k)
			}
		}
	}
}

// declareField gives a top-level field its declared type, or a path its column.
func (s *Set) declareField(f field, typeName string) {
	c, ok := declaredColumn(typeName)
	if !ok {
		return
	}

	c.Field, c.Source = f.name, f.source
	c.path = s.format.Paths && strings.Contains(f.name, ".")
	if _, decoded := s.format.adds(f.source); decoded {
		c.input = schemaOrJSON
	}

	if c.path && s.leadsIntoEntries(f) {
		if existing := s.target(f); existing == nil || existing.path {
			return
		}
		c.path = false // Records also have a top-level field with this name.
	}
	s.declare(c)
}

// declare gives a field the declared column want. It adds that column, marks the existing one as declared if it has the
// right type already, or else adds a pending replacement.
func (s *Set) declare(want Column) {
	c := s.target(want.key())
	if c != nil {
		want.Aliases, want.Defaults = c.Aliases, c.Defaults
		if c.input != plainJSON {
			want.input = schemaOrJSON
		}
	}

	if s.auto && want.kind == kindTimestamp && !want.path {
		want.takeZoneOf(c)
	}

	same := c != nil && c.kind == want.kind && c.Type().Equals(want.Type()) && (c.path || !want.path)
	switch {
	// A field without a column has had no values, so it needs no backfill. A path may have had values, since they are
	// nested in another field.
	case c == nil && !want.path && s.canAddColumn(len(want.Field)):
		want.Name = s.plainName(want.key())
		s.add(want)
	case same && c.origin == declared && c.input == want.input:
	case same && (c.origin == declared || len(s.fields[want.key()]) == 1): // it already holds every value
		c.origin, c.input = declared, want.input
		s.version++
	default:
		s.replace(want)
	}
}

// commonKind is the narrowest kind that may hold the values of a primary column and its variants.
func (s *Set) commonKind(c Column) kind {
	k := c.kind
	for _, i := range s.fields[c.key()] {
		switch v := &s.list[i]; {
		case v.Role != Variant:
		case k == kindLong && v.kind == kindDouble:
			k = kindDouble
		default:
			k = kindString
		}
	}
	return k
}

// widen replaces a column with one of a wider kind.
func (s *Set) widen(c Column, k kind) {
	c.setKind(k)
	c.origin = widened
	s.replace(c)
}

// replace makes c its field's pending column. Iceberg cannot change a long to a double or a string, so it has a new id.
func (s *Set) replace(c Column) {
	if earlier := s.find(c.key(), Pending); earlier != nil {
		earlier.Role = Retired
	}
	s.dropEmpty(c.key())
	c.Name, c.Role = s.pendingName(&c), Pending
	s.add(c)
}

// refill is replace for a column that keeps its declaration, if it has one.
func (s *Set) refill(c Column) {
	c.origin = max(c.origin, widened)
	s.replace(c)
}

// awaitBackfill makes a column pending that was just added, because older rows have values for it.
func (s *Set) awaitBackfill(c *Column) {
	delete(s.names, strings.ToLower(c.Name))
	c.Name, c.Role = s.pendingName(c), Pending
}

func (s *Set) pendingName(c *Column) string {
	return s.freeName(c.key().columnName() + "_pending_" + c.typeName())
}

// Promoted returns a copy in which pending columns have taken over their fields' names.
func (s *Set) Promoted() *Set { return s.promoted(func(*Column) bool { return true }) }

// WithoutBackfill returns a copy in which each primary column that no data file contains has been replaced by its
// pending column. No row has a value of such a field, so there is nothing to backfill. Paths are excluded, because
// older rows may have their values nested in another field, and so are the columns that give older rows a default.
func (s *Set) WithoutBackfill(inFiles func(id int) bool) *Set {
	empty := map[field]bool{}
	for _, c := range s.Columns() {
		if c.Role == Primary && !inFiles(c.ID) {
			empty[c.key()] = true
		}
	}
	return s.promoted(func(c *Column) bool { return empty[c.key()] && !c.path && c.Defaults == nil }).Pruned(inFiles)
}

// promoted returns a copy in which the pending columns that are ready have become primary. Each takes the name of the
// column that it replaces, so price_pending_double becomes price, and the former price becomes price_retired.
func (s *Set) promoted(ready func(pending *Column) bool) *Set {
	p := s.filtered(func(Column) bool { return true })
	for i := range p.list {
		c := &p.list[i]
		if c.Role != Pending || !ready(c) {
			continue
		}

		switch old := p.find(c.key(), Primary); {
		case old == nil:
			c.Name = p.freeName(p.wantedName(field{c.Source, c.fieldName()}))
		// The field's values are spread over the old column and its variants. The old column becomes one more variant,
		// so that the variants together still have every value.
		case old.origin == inferred && p.find(c.key(), Variant) != nil:
			c.Name, old.Name = old.Name, p.freeName(old.Name+"_"+kindOf[old.kind].name)
			old.Role = Variant
		default:
			c.Name, old.Name = old.Name, p.freeName(old.Name+"_retired")
			old.Role = Retired
		}
		c.Role = Primary
		p.version++
	}
	return p
}

// Pruned returns a copy without the retired columns that no data file contains.
func (s *Set) Pruned(inFiles func(id int) bool) *Set {
	return s.filtered(func(c Column) bool { return c.Role != Retired || inFiles(c.ID) })
}

func (s *Set) filtered(keep func(Column) bool) *Set {
	s.mu.RLock()
	defer s.mu.RUnlock()
	p := &Set{
		limits: s.limits, format: s.format, schema: s.schema, nextID: s.nextID, version: s.version, topic: s.topic,
		fields: map[field][]int{}, names: maps.Clone(s.names), decoding: s.decoding, fixed: s.fixed,
		ranks: maps.Clone(s.ranks), known: map[field]bool{}, auto: s.auto, declared: s.declared,
	}
	for _, c := range s.list {
		if keep(c) {
			p.insert(c)
		} else {
			p.version++
		}
	}
	return p
}

// Evolve returns a schema whose typed columns are replaced by those of a Set that was read from it. Names keep their
// positions, new columns follow in the order of their fields, and those that are still expected come last.
func Evolve(schema *iceberg.Schema, columns []Column) *iceberg.Schema {
	typed := map[int]bool{}
	for _, c := range NewSet(schema, 0, Limits{}).list {
		typed[c.ID] = true
	}

	fields := withoutReplaced(schema.Fields(), columns)
	positions := map[string]int{}
	for i, f := range fields {
		positions[f.Name] = i
	}

	byRank := func(a, b Column) int { return a.rank - b.rank }
	for _, c := range slices.SortedStableFunc(slices.Values(columns), byRank) {
		f := iceberg.NestedField{ID: c.ID, Name: c.Name, Type: c.Type(), Doc: c.Comment()}
		if i, ok := positions[c.Name]; ok {
			fields[i] = f
			delete(positions, c.Name)
		} else {
			fields = append(fields, f)
		}
	}

	fields = slices.DeleteFunc(fields, func(f iceberg.NestedField) bool {
		_, untouched := positions[f.Name]
		return untouched && typed[f.ID]
	})
	actual, expected := splitExpected(fields)
	return withFields(schema, append(actual, expected...))
}

// OnlyAdds reports whether files that were written with the columns before still have all values under the columns
// after. It assumes that before had learned from all records of those files. A column that was inferred since is then
// for a field that those records lack. A declared or pending column may have values in them, so it gives false.
func OnlyAdds(before, after []Column) bool {
	before, after = Without(Empty, before), Without(Empty, after)
	if len(after) < len(before) {
		return false
	}

	same := func(a, b Column) bool {
		sameRules := a.decoding.orZero().Generation == b.decoding.orZero().Generation && a.inAuto == b.inAuto
		return sameRules && a.ID == b.ID && a.Name == b.Name && a.Comment() == b.Comment() && a.Type().Equals(b.Type())
	}
	holdsOlderValues := func(c Column) bool { return c.Role != Primary || c.Declared() }
	kept, added := after[:len(before)], after[len(before):]
	return slices.EqualFunc(before, kept, same) && !slices.ContainsFunc(added, holdsOlderValues)
}
