package typedcolumns

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Replacement is a field that has a pending column. Until the backfill ends, its values are spread over several columns.
type Replacement struct {
	Name    string // that the pending column will take
	Pending Column
	// Earlier has the columns of the files that lack the pending one, newest first. The last is the primary column. It is
	// empty for a field that has had none.
	Earlier []Column
	// Converts means that converting the cells of Earlier gives what the backfill will write, as from long to double.
	Converts bool
	// GainsDefaults means that this does not hold for the nulls in Earlier, which may stand for a default.
	GainsDefaults bool
	// KeepsJSON means that the primary column still has every value, as JSON text.
	KeepsJSON bool
}

// Replacements lists the fields that have a pending column.
func (s *Set) Replacements() (list []Replacement) {
	columns := s.Columns()
	if !slices.ContainsFunc(columns, Column.IsPending) {
		return nil
	}

	promoted := s.Promoted().list
	for i, c := range columns {
		if !c.IsPending() {
			continue
		}

		r := Replacement{Name: promoted[i].Name, Pending: c, Earlier: earlierColumns(columns, c.key())}
		r.GainsDefaults = gainsDefaults(&c, r.Earlier)
		if len(r.Earlier) > 0 && !c.Declared() {
			primary := r.Earlier[len(r.Earlier)-1]
			r.Converts = !hasTwin(columns, primary)
			r.KeepsJSON = r.Converts && r.replacesJSON()
		}
		for _, earlier := range r.Earlier {
			convertible := converts(&earlier.Column, &c.Column) || ParsesTimes(&earlier.Column, &c.Column)
			r.Converts = r.Converts && !earlier.Declared() && convertible
		}
		list = append(list, r)
	}
	return list
}

// replacesJSON reports whether the primary column has JSON text, and the others are for objects or arrays.
func (r *Replacement) replacesJSON() bool {
	last := len(r.Earlier) - 1
	isForOthers := func(c Column) bool { return !c.Kind.Nested() && !c.Undecided }
	isJSON := r.Earlier[last].kind == kindJSON && !r.Earlier[last].Declared()
	return isJSON && !isForOthers(r.Pending) && !slices.ContainsFunc(r.Earlier[:last], isForOthers)
}

// ParsesTimes reports whether a column of dates or times replaces one of text. Each cell of that converts if it is
// missing, or has the form of autotype.TimePattern.
func ParsesTimes(from, to *datafile.Column) bool {
	return from.Kind == datafile.String && !from.Undecided && autotype.HoldsTimes(to.Kind)
}

// ReplacementsAmong is Replacements for the columns of a set, in any order.
func ReplacementsAmong(columns []Column) []Replacement {
	if !slices.ContainsFunc(columns, Column.IsPending) {
		return nil
	}

	s := &Set{
		fields: map[field][]int{}, names: map[string]bool{}, known: map[field]bool{},
		fixed: columns[0].fixed,
	}
	for _, c := range slices.SortedFunc(slices.Values(columns), func(a, b Column) int { return a.ID - b.ID }) {
		s.insert(c)
	}
	return s.Replacements()
}

// earlierColumns returns a field's primary column, after those that were pending since and have been replaced in turn.
func earlierColumns(columns []Column, f field) (earlier []Column) {
	for _, c := range columns {
		if c.key() == f && (c.Role == Primary || (c.Role == Retired && earlier != nil)) {
			earlier = slices.Insert(earlier, 0, c)
		}
	}
	return earlier
}

// hasTwin reports whether a primary column shares its values with the column of a field whose name differs only in case,
// because the two fields are being split or joined.
func hasTwin(columns []Column, primary Column) bool {
	return slices.ContainsFunc(columns, func(c Column) bool {
		isTwin := c.Source == primary.Source && c.Field != primary.Field && autotype.Fold(c.Field) == autotype.Fold(primary.Field)
		return isTwin && (c.IsPending() || c.Role == Retired)
	})
}

// converts reports whether the cells of one type have all that the records have for another, so that a cast gives its
// cells. A field that was undecided has had no values.
func converts(from, to *datafile.Column) bool {
	switch {
	case from.DeclaredType != to.DeclaredType:
		return false
	case autotype.IsUndecided(from):
		return true
	case autotype.IsUndecided(to):
		return false
	case from.Kind != to.Kind:
		dropsFraction := from.Kind == datafile.Double && to.Kind == datafile.Long
		isWiderNumber := isNumeric(from.Kind) && isNumeric(to.Kind) && to.Kind != datafile.Int && !dropsFraction
		return isWiderNumber || (from.Kind == datafile.Date && to.Kind == datafile.LocalTimestamp)
	case from.Kind == datafile.Struct && splitsField(from.Fields, to.Fields):
		return false
	}

	// A replacement keeps the order of a struct's fields, and adds new ones at the end.
	if len(to.Fields) < len(from.Fields) {
		return false
	}
	for i := range from.Fields {
		if from.Fields[i].Name != to.Fields[i].Name || !converts(&from.Fields[i], &to.Fields[i]) {
			return false
		}
	}
	return true
}

// splitsField reports whether a struct has gained a field for members that have filled another field so far, because
// their names differ only in case.
func splitsField(before, after []datafile.Column) bool {
	folded := func(f *datafile.Column) string { return autotype.Fold(namesOf(f, f.Name)[0]) }
	known := map[string]bool{}
	for i := range before {
		known[folded(&before[i])] = true
	}

	added := after[min(len(before), len(after)):]
	return slices.ContainsFunc(added, func(f datafile.Column) bool { return known[folded(&f)] })
}
