package typedcolumns

import (
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Declare applies a topic's declared types, and adds new columns in their order. A column gets a pending replacement if
// its declared type changes, or if the records must decide its type because the declaration is gone.
func (s *Set) Declare(declarations []topicconfig.Declaration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.format.DeclaredOnly {
		s.declareOnly(declarations)
		return
	}

	source := s.format.valueSource()
	declarations = s.withFieldNames(declarations, source)
	if s.format.NestedTypes && !s.format.RawValues {
		s.declared = pathTypes(declarations)
	}

	isDeclared := map[string]bool{}
	for _, d := range declarations {
		isDeclared[d.Field] = true
		s.declareField(source, d)
	}
	if s.format.RawValues { // the columns that are left from another format keep their types
		return
	}
	defer s.declareNested(s.nextID)

	// What remains are the fields without a declaration, including those whose declaration was removed.
	for _, c := range slices.Clone(s.list) {
		if c.Role != Primary || c.Source != source || isDeclared[c.Field] {
			continue
		}

		// A path stays declared, because only a declaration fills it.
		if target := s.target(c.key()); target.Declared() && !target.path {
			s.inferAgain(*target)
		}
	}
}

// pathTypes returns the types of the declared paths, by path.
func pathTypes(declarations []topicconfig.Declaration) map[string]string {
	types := map[string]string{}
	for _, d := range declarations {
		if d.IsPath() {
			types[d.Field] = d.Type
		}
	}
	return types
}

// inferAgain replaces a column with one that takes its type from the values that the backfill meets.
func (s *Set) inferAgain(c Column) {
	c.setKind(kindString)
	c.Undecided = true
	c.origin, c.input = widened, plainJSON
	s.replace(c)
}

// declareField gives a top-level field its declared type, or a path its column.
func (s *Set) declareField(source Source, d topicconfig.Declaration) {
	f := field{source, d.Field}
	c, ok := declaredColumn(d.Type)
	if !ok {
		return
	}

	c.Field, c.Source = f.name, f.source
	c.path = d.IsPath()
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

	if want.kind == kindTimestamp && !want.path {
		want.takeZoneOf(c)
	}

	same := c != nil && c.hasTypeOf(&want)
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
		default:
			c.Name, old.Name = old.Name, p.freeName(old.Name+"_retired")
			old.Role = Retired
		}
		c.Role = Primary
		p.version++
	}

	if p.format.DeclaredOnly {
		p.remove(func(c Column) bool { return c.Role == Retired })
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
		ranks: maps.Clone(s.ranks), known: map[field]bool{}, declared: s.declared, order: s.order,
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
	if len(columns) == 0 && !IsTyped(schema) { // A raw table stays one.
		return schema
	}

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
	sortByPlace(fields, columns)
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
		sameRules := a.decoding.orZero().Generation == b.decoding.orZero().Generation
		return sameRules && a.ID == b.ID && a.Name == b.Name && a.Comment() == b.Comment() && a.Type().Equals(b.Type())
	}
	holdsOlderValues := func(c Column) bool { return c.Role != Primary || c.Declared() }
	kept, added := after[:len(before)], after[len(before):]
	return slices.EqualFunc(before, kept, same) && !slices.ContainsFunc(added, holdsOlderValues)
}

// withFields returns a table's schema with other fields. In a typed table, the records' fields come first, then the
// fixed columns, and last the leftovers.
func withFields(table *iceberg.Schema, fields []iceberg.NestedField) *iceberg.Schema {
	place := func(f iceberg.NestedField) int {
		switch {
		case f.Doc == sourceComments[Leftovers]:
			return 2
		case f.ID <= datafile.HeadersID:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(fields, func(a, b iceberg.NestedField) int { return place(a) - place(b) })
	return withOptionalHeaderKey(iceberg.NewSchemaWithIdentifiers(table.ID, table.IdentifierFieldIDs, fields...))
}
