package typedcolumns

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/schema"
)

// learnedWriter is a writer whose type a Set holds in the columns of a source.
type learnedWriter struct {
	source Source
	writer decode.Writer
}

// learnType makes the columns hold a part's type. It fails only if the registry cannot be read.
func (s *Set) learnType(ctx context.Context, schemas schema.Source, source Source, p *part) error {
	if p.writer == nil {
		s.learnSchema(source, p, history{})
		return nil
	}

	key := learnedWriter{source, *p.writer}
	s.mu.RLock()
	known := s.learned[key]
	s.mu.RUnlock()
	if known {
		return nil
	}

	versions, err := p.writer.History(ctx, schemas, s.subjectOf(source))
	if err != nil {
		return err
	}
	s.learnSchema(source, p, historyOf(source, *p.writer, p.Type, versions))

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.learned == nil {
		s.learned = map[learnedWriter]bool{}
	}
	s.learned[key] = true
	return nil
}

// forgetWriters makes the set learn each writer again when it next meets it, as a set that was just read from the table
// would. That matters because a column that a later writer has added may need an entry for an earlier writer.
func (s *Set) forgetWriters() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.learned = nil
}

// historyOf returns the history of the type that fills a source's columns. For the source Row, that is the type of the
// field after in each version. own is that type in the writer's version. If versions does not include the writer, the
// history has only the writer's own type.
func historyOf(source Source, writer decode.Writer, own *decode.Type, versions []decode.Version) history {
	h := history{writer: writer.String()}
	add := func(v decode.Version, t *decode.Type) {
		h.versions = append(h.versions, version{v.Writer.String(), v.Number, t})
	}

	if !slices.ContainsFunc(versions, func(v decode.Version) bool { return v.Writer == writer }) {
		versions = []decode.Version{{Writer: writer}}
	}
	for _, v := range versions {
		switch {
		case v.Writer == writer:
			add(v, own)
		case source != Row:
			add(v, v.Type)
		case v.Type.Index("after") >= 0:
			add(v, v.Type.Fields[v.Type.Index("after")].Type)
		}
	}
	return h
}

// learnSchema adds and changes columns so that they hold every value of a part's type.
func (s *Set) learnSchema(source Source, p *part, h history) {
	s.mu.Lock()
	defer s.mu.Unlock()

	j := joiner{nameBytes: s.limits.NameBytes, leaves: s.freeLeaves(), spare: s.maxLeaves()}
	j.takesDefaults = s.format.Defaults && source != Key // A default would make different keys look alike.
	before, firstNewID := slices.Clone(s.list), s.nextID
	defer s.declareNested(firstNewID)
	hasOlderRows := slices.ContainsFunc(s.list, func(c Column) bool { return c.Source == source && c.FromSchema() })

	targets, names := targetsOf(s.list, source)
	keys := make([]field, len(targets))
	for i, position := range targets {
		keys[i] = s.list[position].key()
	}

	_, adds := s.format.adds(source)
	a := assign(names, levelOf(source), p.Type, h)
	for i, f := range a.fields {
		place := a.places[i]
		j.around = []*decode.Type{a.inline}
		if place.field == none {
			j.around[0] = nil
		}
		j.changed, j.replaced = false, false
		j.gainedDefault = false

		if column := a.matched[i]; column >= 0 {
			s.extend(&j, s.target(keys[column]), f.Type, a.history(i), p.at)
			continue
		}

		whole := place.field == none && !place.isBranch
		allowed := adds && (whole || s.canAddColumn(len(place.name)))
		if !allowed || !a.needsColumn(i) || f.Type.Null {
			continue
		}
		f.Name = place.name
		keys = append(keys, s.addDecoded(&j, source, f, a.history(i)))
		a.addColumn(i)
	}

	for column, names := range a.entries() {
		if c := s.target(keys[column]); setNames(&c.Column, c.Field, names) {
			s.version++
		}
	}
	if j.takesDefaults {
		s.learnDefaults(a, keys, firstNewID, hasOlderRows)
		s.refillPaths(before, source)
	}
}

// maxLeaves returns how many primitive fields the table gets before new fields lose their inner levels. After as many
// again, its structs gain no more fields.
func (s *Set) maxLeaves() int { return leavesPerColumn * s.limits.Columns }

// freeLeaves returns how many of maxLeaves the table may still get. It is negative if the table has more.
func (s *Set) freeLeaves() int {
	free := s.maxLeaves()
	for key := range s.fields {
		if c := s.target(key); c != nil {
			free -= c.Leaves()
		}
	}
	return free
}

// targetsOf returns, for each field of a source, the position of its target in columns, and that column's entries. The
// target is the field's pending column if it has one, and else its primary one.
func targetsOf(columns []Column, source Source) (positions []int, names []knownAs) {
	index := map[string]int{}
	for position := range columns {
		c := &columns[position]
		if c.Source != source || !c.isWritten() {
			continue
		}
		i, ok := index[c.Field]
		if !ok {
			i, index[c.Field] = len(positions), len(positions)
			positions, names = append(positions, 0), append(names, nil)
		}
		positions[i], names[i] = position, namesOf(&c.Column, c.Field) // a pending column comes after the primary
	}
	return positions, names
}

// reusedName precedes the number in the key of a field that has the former name of another.
const reusedName = "#"

// fieldName returns the name that the column's field first had in records.
func (c *Column) fieldName() string {
	if c.input != schemaOnly || c.Aliases == nil {
		return c.Field
	}
	name, _, _ := strings.Cut(c.Field, reusedName)
	return name
}

// addDecoded returns the key of a field's new column.
func (s *Set) addDecoded(j *joiner, source Source, f decode.Field, h history) field {
	c := Column{Field: f.Name, Source: source, input: schemaOnly}
	c.setType(j.create("", f.Type, h))
	// A renamed field keeps its first name as its key. A new field that reuses the name town gets the key town#2.
	for n := 2; s.target(c.key()) != nil; n++ {
		c.Field = f.Name + reusedName + strconv.Itoa(n)
	}
	c.Name = s.plainName(field{source, f.Name})
	s.add(c)
	return c.key()
}

// extend changes a field's target so that it also holds a type. The column keeps its ids if Iceberg allows the change
// in place, as from int to long. Otherwise it gets a pending replacement. A declared column keeps its type.
func (s *Set) extend(j *joiner, target *Column, t *decode.Type, h history, at Position) {
	c := *target
	j.onlySchemas, j.widened = c.input == schemaOnly, c.origin == widened
	isNull := t.Missing && c.kind <= kindDouble // In booleans and numbers, text such as "N/A" is null.
	if c.origin != declared && !isNull {
		c.setType(j.join(c.Column, t, h))
	}
	if c.origin == declared && c.Undecided {
		c.Undecided, j.changed = false, true
	}
	if c.input == plainJSON {
		c.input, j.changed = schemaOrJSON, true
	}

	switch {
	case j.replaced || addsToEntries(&c.Column):
		s.widenFor(at, c)
	case j.gainedDefault:
		s.refill(c)
	case j.changed:
		s.changeInPlace(target, c)
	}
}

// changeInPlace makes c the target, and gives ids to the fields that it has gained.
func (s *Set) changeInPlace(target *Column, c Column) {
	next := s.nextID
	c.Column = withIDs(c.Column, &s.nextID, false)
	if c.firstNewID == 0 && s.nextID > next {
		c.firstNewID = next
	}
	*target = c
	s.version++
}

// HasNewInput reports whether columns read records in a way that none of the older columns does: from another source,
// or with a schema instead of as plain JSON, or the reverse. Rows that were written with the older columns may then
// lack values.
func HasNewInput(older, columns []Column) bool {
	type way struct {
		source  Source
		decoded bool
	}
	ways := func(c *Column) []way {
		in := c.input
		if c.Source == Value { // Its format reads both.
			in = schemaOrJSON
		}
		return [][]way{
			plainJSON: {{c.Source, false}}, schemaOrJSON: {{c.Source, false}, {c.Source, true}},
			schemaOnly: {{c.Source, true}},
		}[in]
	}

	known := map[way]bool{}
	for _, c := range Written(older) {
		for _, w := range ways(&c) {
			known[w] = true
		}
	}
	return slices.ContainsFunc(Written(columns), func(c Column) bool {
		return !c.HoldsLeftovers() && slices.ContainsFunc(ways(&c), func(w way) bool { return !known[w] })
	})
}
