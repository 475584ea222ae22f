package typedcolumns

import (
	"iter"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Learn adds and widens columns so that they hold values of plain JSON, and reports whether it changed any. It does not
// retain the values.
func (s *Set) Learn(values iter.Seq[[]byte]) bool {
	return s.learnObjects(func(yield func(Source, *part) bool) {
		values(func(value []byte) bool { return yield(Value, &part{object: payload(value)}) })
	})
}

// learnObjects adds and widens columns for JSON objects, and reports whether it changed any. It samples all objects
// before it changes a column, so that 10 followed by 19.99 gives a double at once, without a widening.
func (s *Set) learnObjects(objects iter.Seq2[Source, *part]) bool {
	var samples [sources]autotype.Sample
	for source, p := range objects {
		s.addToSample(&samples[source], source, p.object)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.version
	defer s.declareNested(s.nextID)
	for source := range sources {
		for _, m := range samples[source].Members() {
			if len(s.ranks) < 2*s.limits.Columns {
				s.rank(field{source, m.Name})
			}
		}

		// The fields that can have their own names choose first, so that log.level does not take the name of log_level.
		adaptations := s.adaptations(source, &samples[source])
		for _, last := range []bool{false, true} {
			for _, a := range adaptations {
				if isRespelled := ownName(a.field.name) != a.field.name; isRespelled == last {
					s.adapt(a)
				}
			}
		}
	}
	return s.version > before
}

// mustAdapt reports whether an object of plain JSON would change the columns.
func (s *Set) mustAdapt(source Source, object []byte) bool {
	var sample autotype.Sample
	s.addToSample(&sample, source, object)

	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.adaptations(source, &sample)) > 0
}

// addToSample adds the members of an object that have a column, or may get one.
func (s *Set) addToSample(sample *autotype.Sample, source Source, object []byte) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	sample.Add(object, func(name []byte) bool {
		mayBeAdded := s.canAddColumn(len(name)) && len(sample.Members()) < 2*s.limits.Columns
		return mayBeAdded || s.known[field{source, autotype.Fold(string(name))}]
	})
}

// adaptation is the change of one field's column.
type adaptation struct {
	field  field
	column datafile.Column // its new type
	change autotype.Change // of the column that it has; Unchanged if it has none
	isNull bool            // it has no column, and no values yet
	splits *field          // the field whose column has held its values so far, or nil
}

// adaptations lists the changes that make the columns of a source hold a sample. The caller holds s.mu.
func (s *Set) adaptations(source Source, sample *autotype.Sample) (list []adaptation) {
	if len(sample.Members()) == 0 || s.format.DeclaredOnly {
		return nil
	}

	targets := s.objectTargets(source, sample.Has)
	names := make([]datafile.Column, len(targets))
	for i, c := range targets {
		names[i] = datafile.Column{Name: c.Field, Aliases: c.Aliases}
	}

	rules := s.rules()
	room := s.freeColumns()
	roomForEmpty := room - s.empties()
	adds, _ := s.format.adds(source)
	for _, g := range autotype.GroupMembers(names, sample.Members()) {
		a := adaptation{field: field{source, g.Name}}
		var needed bool
		switch {
		case g.Field >= 0 && targets[g.Field].Auto():
			a.field = targets[g.Field].key()
			a.column, a.change = rules.Fit(targets[g.Field].Column, g.Shape)
			needed = a.change != autotype.Unchanged
		case g.Field >= 0 && targets[g.Field].Undecided:
			a.field = targets[g.Field].key()
			a.column, a.change = withZoneOf(targets[g.Field].Column, g.Shape)
			needed = g.Decides()
		case g.Field >= 0 || !adds || room <= 0 || !s.canAddColumn(len(g.Name)):
		case g.IsNull():
			a.isNull = true
			needed = roomForEmpty > 0 && !s.known[field{source, autotype.Fold(g.Name)}]
			if needed {
				roomForEmpty--
			}
		default:
			a.column, needed = rules.Create("", g.Shape), true
			room--
			if g.Splits >= 0 {
				a.splits = new(targets[g.Splits].key())
			}
		}

		if needed {
			list = append(list, a)
		}
	}
	return list
}

// objectTargets returns the targets of a source's fields that have a wanted name, ordered by field. A member whose name
// differs in case from several fields fills the first, so the order must not depend on ids, which replacements change.
func (s *Set) objectTargets(source Source, wanted func(name string) bool) (targets []*Column) {
	for i := range s.list {
		c := &s.list[i]
		isWanted := c.Source == source && c.Field != "" && slices.ContainsFunc(namesOf(&c.Column, c.Field), wanted)
		if isWanted && c == s.target(c.key()) {
			targets = append(targets, c)
		}
	}
	slices.SortFunc(targets, func(a, b *Column) int { return strings.Compare(a.Field, b.Field) })
	return targets
}

func (s *Set) rules() *autotype.Rules {
	name := func(siblings []datafile.Column, member string) string { return fieldName(siblings, ownName(member)) }
	return &autotype.Rules{Leaves: s.freeLeaves(), Spare: s.maxLeaves(), NameBytes: s.limits.NameBytes, Name: name}
}

// adapt carries out an adaptation. The caller holds s.mu.
func (s *Set) adapt(a adaptation) {
	c := Column{Field: a.field.name, Source: a.field.source}
	target := s.target(a.field)
	if target != nil {
		c = *target
	}
	if a.isNull {
		a.column = datafile.Column{Kind: datafile.String}
		c.Role = Empty
	}
	c.setType(a.column)

	switch {
	case a.change == autotype.InPlace && !addsToEntries(&c.Column):
		s.changeInPlace(target, c)
	case a.change != autotype.Unchanged:
		c.origin = max(c.origin, widened)
		s.replace(c)
	case a.splits != nil: // Earlier rows have this field's values in the other column.
		other := *s.target(*a.splits)
		other.origin = max(other.origin, widened)
		s.replace(other)
		s.replace(c)
	default:
		c.Name = s.plainName(a.field)
		s.add(c)
	}
}

// A field that has only been null gets an Empty column, so that queries can name it. No file has that column, so the
// first value can replace it with one of any type, without a backfill.

func (s *Set) empties() (n int) {
	for i := range s.list {
		if s.list[i].Role == Empty {
			n++
		}
	}
	return n
}

// dropEmpty removes a field's Empty column, in any spelling, and frees its name.
func (s *Set) dropEmpty(f field) {
	isOfField := func(c Column) bool {
		return c.Role == Empty && c.Source == f.source && autotype.Fold(c.Field) == autotype.Fold(f.name)
	}
	i := slices.IndexFunc(s.list, isOfField)
	if i < 0 {
		return
	}

	delete(s.names, strings.ToLower(s.list[i].Name))
	kept := slices.Delete(s.list, i, i+1)
	s.list = nil
	clear(s.fields)
	for _, c := range kept {
		s.insert(c)
	}
}

// Review turns fields into text, or back, as the counts of all its records call for. It reports
// whether it changed any. The counts must come from files that have all of the set's targets.
func (s *Set) Review(m *Misfits) bool {
	if s == nil {
		return false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.version
	rules := s.rules()
	for _, c := range slices.Clone(s.list) {
		target := s.target(c.key())
		if !c.Auto() || target == nil || target.ID != c.ID {
			continue
		}

		// A column that a schema fills is never narrowed, because the schema's next record would widen it again.
		reviewed, changed := rules.Review(c.Column, m.CountsOf, !c.FromSchema())
		if changed {
			s.adapt(adaptation{field: c.key(), column: reviewed, change: autotype.Replaced})
		}
	}

	// The objects around a declared field never become text.
	hasDeclaredFields := slices.ContainsFunc(s.list, func(c Column) bool { return c.HasDeclaredType() })
	if s.version > before && m.leftoversBecomeText() && !hasDeclaredFields {
		s.retire(field{source: Leftovers}) // The backfill empties the map.
	}
	return s.version > before
}

// withFieldNames returns declarations under the spellings that their fields' columns have.
func (s *Set) withFieldNames(declarations []topicconfig.Declaration, source Source) (respelled []topicconfig.Declaration) {
	isDeclared := map[string]bool{}
	for _, d := range declarations {
		isDeclared[d.Field] = true
	}

	targets := s.objectTargets(source, func(string) bool { return true })
	targets = slices.DeleteFunc(targets, func(c *Column) bool { return isDeclared[c.Field] })
	for _, d := range declarations {
		i := slices.IndexFunc(targets, func(c *Column) bool { return autotype.Fold(c.Field) == autotype.Fold(d.Field) })
		if i >= 0 && s.target(field{source, d.Field}) == nil {
			d.Field = targets[i].Field
		}

		// If two spellings collide, their order must not decide.
		twin := slices.IndexFunc(respelled, func(other topicconfig.Declaration) bool { return other.Field == d.Field })
		if twin >= 0 {
			respelled[twin].Type = max(respelled[twin].Type, d.Type)
		} else {
			respelled = append(respelled, d)
		}
	}
	return respelled
}
