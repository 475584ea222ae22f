package typedcolumns

import (
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// leavesPerColumn times Limits.Columns bounds a table's primitive fields, including nested ones.
const leavesPerColumn = 4

// joiner creates and widens columns so that they hold a writer's type. To join a column with a type is to find a column
// that holds the values of both:
//
//	column            writer's type     result
//	int               long              long, with the same id
//	long              string            string, which must replace the column
//	struct<a: long>   struct<b: long>   struct<a: long, b: long>
//
// The fields that it adds have no ids yet. Set.add and Set.extend assign those.
type joiner struct {
	nameBytes int
	leaves    int            // how many primitive fields may still be added
	spare     int            // how many more structs may gain after those
	around    []*decode.Type // the types that enclose the current one, outermost first; it reveals recursion
	changed   bool           // the column's type or entries have changed
	replaced  bool           // Iceberg does not allow the change under the same field ids

	takesDefaults bool // fields learn their defaults
	gainedDefault bool // a struct that older rows have has a new default, so the column needs a backfill

	// These describe the top-level column, for restore: plain JSON has never filled it, and it has been widened.
	onlySchemas, widened bool
}

// admits reports whether a field may have a column. A field of Avro's type null gets none, until a later version gives
// it a real type.
func (j *joiner) admits(f decode.Field) bool {
	return f.Name != "" && len(f.Name) <= j.nameBytes && !f.Type.Null
}

// adds reports whether a slot that has no column in its struct should get one.
func (j *joiner) adds(a *assignment, field int) bool {
	return a.needsColumn(field) && j.admits(decode.Field{Name: a.places[field].name, Type: a.fields[field].Type})
}

// enter notes that the joiner is inside t, until leave is called. t is nil for a union without an inline branch.
func (j *joiner) enter(t *decode.Type) (leave func()) {
	j.around = append(j.around, t)
	return func() { j.around = j.around[:len(j.around)-1] }
}

// create returns a new column for a type. A nested type that would exceed the table's limit of primitive fields gets a
// column of JSON text, which counts as one field.
func (j *joiner) create(name string, t *decode.Type, h history) datafile.Column {
	before := j.leaves
	c := j.unroll(name, t, h)
	j.changed = true
	if c.Kind.Nested() && (before <= 0 || j.leaves < 0) {
		c = datafile.Column{Name: name, Kind: datafile.String}
		j.leaves = before - 1
	}
	return c
}

// unroll builds the column for a type, with all nested fields, and subtracts its primitive fields from j.leaves. Once
// that is negative, the result is incomplete and the caller must discard it. A recursive type becomes JSON text where
// it recurs: a record Node with an id and a next Node gives struct<id: long, next: string>.
func (j *joiner) unroll(name string, t *decode.Type, h history) datafile.Column {
	t = t.For(0)
	c := datafile.Column{Name: name, Kind: t.Kind, Precision: t.Precision, Scale: t.Scale}
	if j.staysText(t) {
		c.Kind = datafile.String
	}

	if !c.Kind.Nested() {
		j.leaves--
		return c
	}
	c.Fields = j.unrollFields(t, h)
	return c
}

// staysText reports whether a type is stored as JSON text instead of nested columns.
func (j *joiner) staysText(t *decode.Type) bool {
	if t.Opaque || !t.Kind.Nested() {
		return t.Opaque
	}
	recursive := slices.Contains(j.around, t)
	tooDeep := len(j.around) > decode.MaxNesting
	empty := t.Kind == datafile.Struct && !slices.ContainsFunc(t.Fields, j.admits)
	return recursive || tooDeep || empty
}

func (j *joiner) unrollFields(t *decode.Type, h history) (columns []datafile.Column) {
	defer j.enter(t)()
	if t.Kind != datafile.Struct {
		for i, f := range t.Fields {
			columns = append(columns, j.unroll(f.Name, f.Type, h.within(t.Kind, i)))
		}
		return columns
	}

	a := assign(nil, inStruct, t, h)
	for i, f := range a.fields {
		if j.leaves >= 0 && j.adds(a, i) {
			columns = append(columns, j.unroll(j.fieldName(columns, f.Name), f.Type, a.history(i)))
			a.addColumn(i)
		}
	}
	j.name(columns, a)
	j.learnDefaults(columns, a)
	return columns
}

func (j *joiner) fieldName(siblings []datafile.Column, field string) string {
	return fieldName(siblings, ownName(field))
}

// fieldName returns the name for a new field of a struct. It appends a number if a sibling has the name in any case,
// because engines ignore case: city beside City becomes city_2. The name null becomes null_2, because ClickHouse
// refuses it.
func fieldName(siblings []datafile.Column, wanted string) string {
	name := wanted
	taken := func(c datafile.Column) bool { return strings.EqualFold(c.Name, name) }
	for n := 2; name == "null" || slices.ContainsFunc(siblings, taken); n++ {
		name = wanted + "_" + strconv.Itoa(n)
	}
	return name
}

// name gives the fields of a struct the entries of an assignment.
func (j *joiner) name(columns []datafile.Column, a *assignment) {
	for i, names := range a.entries() {
		if setNames(&columns[i], columns[i].Name, names) {
			j.changed = true
		}
	}
}

// restore repairs the type of a primitive column that korvet 0.3.0 created. That version may have widened the column
// for the values of another field, or have missed a logical type. If the field has the same type in every version of
// its subject, restore returns a replacement of that type. Should older values not fit it, the backfill widens it
// again. ok is false if there is nothing to repair.
func (j *joiner) restore(c datafile.Column, t *decode.Type, h history) (_ datafile.Column, ok bool) {
	if !h.unproven || !j.onlySchemas || c.Kind.Nested() || !h.uniform(t) {
		return c, false
	}
	becomesText := c.Kind != datafile.String && commonType(&c, t).Kind == datafile.String
	if !j.widened && !becomesText {
		return c, false
	}

	trial := *j
	own := trial.create(c.Name, t, h)
	unchanged := own.Kind == c.Kind && own.Precision == c.Precision && own.Scale == c.Scale
	if unchanged {
		return c, false
	}

	j.leaves = trial.leaves + 1
	j.changed, j.replaced = true, true
	own.Aliases, own.Defaults = c.Aliases, c.Defaults
	return own, true
}

// join returns a column that holds both the values of c and those of a type, and sets j.changed and j.replaced
// accordingly. It does not modify c's fields.
func (j *joiner) join(c datafile.Column, t *decode.Type, h history) datafile.Column {
	if t.Null || c.DeclaredType != "" {
		return c
	}
	if autotype.IsUndecided(&c) {
		return j.decide(c, t, h)
	}
	if restored, ok := j.restore(c, t.For(c.Kind), h); ok {
		return restored
	}

	// A struct stays a struct, and gains fields, unless its inline record has turned into another kind of type.
	if c.Kind == datafile.Struct && !t.Opaque {
		a := assign(fieldNames(c.Fields), inStruct, structForm(t), h)
		if a.inline == nil || a.inline.IsRecord() {
			c.Fields = j.joinFields(c.Fields, a)
			return c
		}
	}

	t = t.For(c.Kind)
	if c.Kind == t.Kind && (c.Kind == datafile.List || c.Kind == datafile.Map) {
		c.Fields = j.joinEntries(c.Fields, t, h)
		return c
	}

	// No nested column holds both, so the column needs a primitive type that does.
	wider := commonType(&c, t)
	if wider.Kind == c.Kind && wider.Precision == c.Precision && wider.Scale == c.Scale {
		return c
	}

	j.changed = true
	if !promotes(&c, &wider) {
		j.replaced = true
	}
	c.Kind, c.Fields = wider.Kind, nil
	c.Precision, c.Scale = wider.Precision, wider.Scale
	return c
}

// decide gives a schema's type to a field that plain JSON has left undecided.
func (j *joiner) decide(c datafile.Column, t *decode.Type, h history) datafile.Column {
	j.leaves += c.Leaves()
	own := j.create(c.Name, t, h)
	own.ID = c.ID
	own.Aliases, own.Defaults = c.Aliases, c.Defaults
	j.replaced = j.replaced || c.Kind != datafile.String || own.Kind != datafile.String
	return own
}

func (j *joiner) joinEntries(columns []datafile.Column, t *decode.Type, h history) []datafile.Column {
	defer j.enter(t)()
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i] = j.join(columns[i], t.Fields[i].Type, h.within(t.Kind, i))
	}
	return columns
}

func (j *joiner) joinFields(columns []datafile.Column, a *assignment) []datafile.Column {
	defer j.enter(a.inline)()
	columns = slices.Clone(columns)
	for field, f := range a.fields {
		if i := a.matched[field]; i != none {
			columns[i] = j.join(columns[i], f.Type, a.history(field))
		} else if j.adds(a, field) && j.leaves+j.spare > 0 {
			c := j.create(j.fieldName(columns, a.places[field].name), f.Type, a.history(field))
			columns = append(columns, c)
			a.addColumn(field)
		}
	}

	j.name(columns, a)
	j.gainedDefault = j.learnDefaults(columns, a) || j.gainedDefault
	return columns
}
