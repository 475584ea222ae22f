package typedcolumns

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// With Format.DeclaredOnly, a table has exactly the declared columns, in their order, as that of a materialized view must.
// Its values are plain JSON, and may have other fields, which are ignored. So a column that is declared later needs a
// backfill. A column that is no longer needed leaves the schema at once, although data files still have it.

// declareOnly is Declare for that format. The caller holds s.mu.
func (s *Set) declareOnly(declarations []topicconfig.Declaration) {
	places := map[field]int{}
	for i, d := range declarations {
		places[field{Value, d.Field}] = i + 1
	}

	hadColumns := len(s.list) > 0
	s.remove(func(c Column) bool { return places[c.key()] == 0 })

	for _, d := range declarations {
		want, ok := declaredColumn(d.Type)
		want.Field, want.path = d.Field, d.IsPath()
		switch c := s.target(want.key()); {
		case !ok:
		case !hadColumns && !want.path: // A file without any typed column is backfilled anyway.
			want.Name = s.plainName(want.key())
			s.add(want)
		case c == nil || !c.Declared() || c.Undecided || !c.hasTypeOf(&want):
			s.replace(want)
		}
	}

	s.remove(func(c Column) bool { return c.Role == Retired })
	s.arrange(places)
}

// remove takes columns out of the set, and frees their names.
func (s *Set) remove(unwanted func(Column) bool) {
	all := s.list
	s.list = nil
	clear(s.fields)
	for _, c := range all {
		if unwanted(c) {
			delete(s.names, strings.ToLower(c.Name))
			s.version++
		} else {
			s.insert(c)
		}
	}
}

// arrange gives the columns their places. It is a change if the schema has them in another order.
func (s *Set) arrange(places map[field]int) {
	byID := map[int]int{}
	for i := range s.list {
		c := &s.list[i]
		c.place = places[c.key()]
		byID[c.ID] = c.place
	}

	var stored []int
	for _, id := range s.order {
		if place, isTyped := byID[id]; isTyped {
			stored = append(stored, place)
		}
	}
	if !slices.IsSorted(stored) {
		s.version++
	}
}

// sortByPlace orders a schema's fields as arrange has ordered their columns. The others keep their order, after those.
func sortByPlace(fields []iceberg.NestedField, columns []Column) {
	places := map[int]int{}
	for _, c := range columns {
		places[c.ID] = c.place
	}

	placeOf := func(f iceberg.NestedField) int { return cmp.Or(places[f.ID], math.MaxInt) }
	slices.SortStableFunc(fields, func(a, b iceberg.NestedField) int { return cmp.Compare(placeOf(a), placeOf(b)) })
}
