package typedcolumns

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Position is the place of a record in its topic.
type Position struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// Retyping says which record has turned a column into text. Tables store it as JSON. It has nothing of the record's
// content, which an erasure would have to remove.
type Retyping struct {
	Position
	From string `json:"from"`           // the former type, spelled as in a declaration if it has one
	Path string `json:"path,omitempty"` // as in ".address.zip", if only a nested field has become text
}

// Retypings has the Retyping of each of a table's columns that has one, by column id.
type Retypings map[int]*Retyping

// RetypingsOf returns the retypings that a table with these columns must store. It omits declared columns, whose type
// the user has chosen.
func RetypingsOf(columns []Column) Retypings {
	all := Retypings{}
	for _, c := range columns {
		if c.Retyped != nil && c.FromSchema() && c.Role != Retired && !c.Declared() {
			all[c.ID] = c.Retyped
		}
	}
	return all
}

// SetRetypings gives the set those of its table. Call it before any other method.
func (s *Set) SetRetypings(all Retypings) {
	for i := range s.list {
		c := &s.list[i]
		if r := all[c.ID]; r != nil && r.From != "" && c.FromSchema() {
			c.Retyped = r
		}
	}
}

// Declarable reports whether a declaration can restore the former type.
func (r *Retyping) Declarable() bool {
	_, ok := declaredColumn(r.From)
	return ok
}

// RetypedField returns the part of a column that has become text, and its path as a declaration spells it.
func (c *Column) RetypedField() (part *datafile.Column, path string) {
	part = &c.Column
	asRetyping := strings.NewReplacer("."+elementStep, entryStep, "."+valueStep, entryStep)
	c.Visit(func(f *datafile.Column, at string) {
		if c.Retyped != nil && asRetyping.Replace(at) == asRetyping.Replace(c.Retyped.Path) {
			part, path = f, at
		}
	})
	return part, path
}

// widenFor replaces a field's column with a wider one that the record at a position needs.
func (s *Set) widenFor(at Position, wider Column) {
	if r := findRetyping(&s.target(wider.key()).Column, &wider.Column); r != nil {
		r.Position = at
		wider.Retyped = r
	}
	wider.origin = widened
	s.replace(wider)
}

// entryStep is the step of a path into a list or a map.
const entryStep = "[]"

// findRetyping compares a column before and after a widening. It describes the first part that has become text, which
// is the column itself or a nested field. It returns nil if no part has.
func findRetyping(before, after *datafile.Column) *Retyping {
	if after.Kind == datafile.String && before.Kind != datafile.String {
		return &Retyping{From: declaredName(before)}
	}

	for _, field := range before.Fields {
		i := slices.IndexFunc(after.Fields, func(f datafile.Column) bool { return f.Name == field.Name })
		if i < 0 {
			continue
		}

		step := entryStep
		if before.Kind == datafile.Struct {
			step = "." + field.Name
		}
		if r := findRetyping(&field, &after.Fields[i]); r != nil {
			r.Path = step + r.Path
			return r
		}
	}
	return nil
}

// DeclaredName returns the type to declare for a column's values, if there is one.
func DeclaredName(c *datafile.Column) (name string, exists bool) {
	name = declaredName(c)
	_, exists = declaredColumn(name)
	return name, exists
}

// declaredName returns the type to declare for a column's values, or else the name of its own.
func declaredName(c *datafile.Column) string {
	switch c.Kind {
	case datafile.Int:
		return "long"
	case datafile.Float:
		return "double"
	case datafile.Timestamp:
		return "timestamp"
	case datafile.LocalTimestamp:
		return localTimestampName
	}
	return strings.ReplaceAll(icebergType(c).Type(), " ", "")
}
