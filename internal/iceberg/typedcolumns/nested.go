package typedcolumns

import (
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// A declared name with dots gives its type to the nested field that it leads to, once records have added that field. A
// path through objects alone also has a top-level column. See docs/adr/typed-columns.md.

// The names of a list's elements and of a map's values in a path.
const elementStep, valueStep = "element", "value"

// Declares reports whether the column, or the field nested in it that has an id, has a declared type.
func (c Column) Declares(id int) (declares bool) {
	walkFields(&c.Column, func(f *datafile.Column) {
		declares = declares || (f.ID == id && (c.Declared() || f.DeclaredType != ""))
	})
	return declares
}

// declarationOf returns a top-level column that converts values as a declared nested field does.
func declarationOf(f *datafile.Column) *Column {
	c, _ := declaredPrimitive(f.DeclaredType) // It was checked when the field got it.
	return &c
}

// destination is where a path leads in a column.
type destination struct {
	field     *datafile.Column // nil if the column has none there
	inEntries bool             // the path enters a list, or all values of a map
}

// find follows a declared name into the column's nested fields.
func (c *Column) find(name string) destination {
	if c.path || c.Field == "" {
		return destination{}
	}
	return followPath(&c.Column, namesOf(&c.Column, c.Field).all(), name, true)
}

// followPath returns the destination of a path that begins with one of a field's names.
func followPath(f *datafile.Column, names []string, path string, anyCase bool) (found destination) {
	for _, name := range append(slices.Clip(names), f.Name) {
		if len(path) < len(name) || !sameName(path[:len(name)], name, anyCase) {
			continue
		}
		if len(path) == len(name) {
			return destination{field: f}
		}
		if rest, isStep := strings.CutPrefix(path[len(name):], "."); isStep && found.field == nil {
			found = within(f, rest, anyCase)
		}
	}
	return found
}

func sameName(a, b string, anyCase bool) bool {
	return a == b || (anyCase && autotype.Fold(a) == autotype.Fold(b))
}

// within returns the destination of a path among the fields of a column.
func within(c *datafile.Column, path string, anyCase bool) (found destination) {
	switch {
	case c.Kind == datafile.List:
		found = followPath(&c.Fields[0], nil, path, false)
		if found.field == nil { // The step to the elements may be left out.
			found = within(&c.Fields[0], path, anyCase)
		}
		return destination{found.field, true}
	case c.Kind == datafile.Map && !autotype.IsUndecided(c):
		return withinMap(c, path, anyCase)
	case c.Kind != datafile.Struct:
		return found
	}

	for _, ignoresCase := range []bool{false, anyCase} {
		for i := 0; i < len(c.Fields) && found.field == nil; i++ {
			f := &c.Fields[i]
			inField := followPath(f, namesOf(f, f.Name).all(), path, ignoresCase)
			found = destination{inField.field, found.inEntries || inField.inEntries}
		}
	}
	return found
}

func withinMap(c *datafile.Column, path string, anyCase bool) destination {
	key, rest, isLonger := strings.Cut(path, ".")
	found := destination{field: &c.Fields[1]}
	if isLonger {
		found = within(&c.Fields[1], rest, anyCase)
	}

	if key != valueStep { // It names one key, whose value cannot have a type of its own.
		return destination{inEntries: found.inEntries}
	}
	return destination{found.field, true}
}

// leadsIntoEntries reports whether a path has many values in a record, so that it cannot have a column. Until records show
// that, a path with a step to elements is taken for one.
func (s *Set) leadsIntoEntries(path field) bool {
	found := s.findNested(path)
	hasElementStep := slices.Contains(strings.Split(path.name, ".")[1:], elementStep)
	isUnknown := found.field == nil && s.target(path) == nil
	return s.declared != nil && (found.inEntries || (isUnknown && hasElementStep))
}

// findNested returns the destination of a path among the targets.
func (s *Set) findNested(path field) destination {
	targets, _ := targetsOf(s.list, path.source)
	for _, position := range targets {
		c := &s.list[position]
		if found := c.find(path.name); found.inEntries || (found.field != nil && found.field != &c.Column) {
			return found
		}
	}
	return destination{}
}

// declareNested brings the nested fields in line with the topic's declarations. The fields from firstNewID on have just
// been added, so they change without a backfill. The caller holds s.mu.
func (s *Set) declareNested(firstNewID int) {
	if s.declared == nil {
		return
	}

	source := s.format.valueSource()
	targets, _ := targetsOf(s.list, source)
	var nested []Column
	for _, position := range targets {
		c := s.list[position]
		if c.path && s.findNested(c.key()).inEntries {
			s.retire(c.key())
		} else if c.Kind.Nested() && !c.Declared() {
			nested = append(nested, c)
		}
	}

	for _, c := range nested {
		oldest := s.applyDeclarations(&c)
		switch {
		case oldest == 0:
		case oldest >= firstNewID:
			s.changeInPlace(s.target(c.key()), c)
		default:
			s.refill(c)
		}
	}
}

// applyDeclarations gives the column's nested fields their declared types, and makes those undecided whose declarations
// are gone. It returns the lowest id of the fields that it has changed, or 0. It does not modify c's former fields.
func (s *Set) applyDeclarations(c *Column) (oldest int) {
	wanted := map[int]string{}
	for _, name := range slices.Sorted(maps.Keys(s.declared)) {
		found := c.find(name)
		if found.field != nil && found.field.ID != c.ID {
			wanted[found.field.ID] = s.declared[name]
		}
	}
	if len(wanted) == 0 && !c.HasDeclaredType() {
		return 0
	}

	c.Column = withIDs(c.Column, &s.nextID, false) // makes a copy
	walkFields(&c.Column, func(f *datafile.Column) {
		if f.DeclaredType != wanted[f.ID] && setDeclaredType(f, wanted[f.ID]) && (oldest == 0 || f.ID < oldest) {
			oldest = f.ID
		}
	})
	return oldest
}

// setDeclaredType gives a nested field a type, or none if its name is empty. It returns false if the name is invalid.
func setDeclaredType(f *datafile.Column, typeName string) bool {
	typ := autotype.Undecided("")
	if typeName != "" {
		c, valid := declaredPrimitive(typeName)
		if !valid {
			return false
		}
		typ = datafile.Column{Kind: c.Kind, Precision: c.Precision, Scale: c.Scale, DeclaredType: typeName}
	}

	typ.ID, typ.Name = f.ID, f.Name
	typ.Aliases, typ.Defaults = f.Aliases, f.Defaults
	*f = typ
	return true
}

// retire takes the columns of a field out of use.
func (s *Set) retire(f field) {
	for _, i := range s.fields[f] {
		if c := &s.list[i]; c.Role != Retired {
			delete(s.names, strings.ToLower(c.Name))
			c.Name, c.Role = s.freeName(c.Name+"_retired"), Retired
			s.version++
		}
	}
}

// Unapplied returns the declared paths whose types no nested field of the columns has, sorted.
func Unapplied(columns []Column, declarations []topicconfig.Declaration) (names []string) {
	for _, d := range declarations {
		applies := func(c Column) bool {
			found := c.find(d.Field).field
			return found != nil && found.DeclaredType == d.Type
		}
		if d.IsPath() && !slices.ContainsFunc(Written(columns), applies) {
			names = append(names, d.Field)
		}
	}
	slices.Sort(names)
	return names
}
