package typedcolumns

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// conversion says how a cell of a writer's type becomes a cell of a column.
type conversion uint8

const (
	absent     conversion = iota // the writer has no value for the column, so the cell is null
	copied                       // the cell suits the column as it is
	byFields                     // each field of a struct column is filled from its slot
	byEntries                    // each element of a list, or each key and value of a map, is converted
	byBranch                     // a union fills a column that is not a struct, from whichever branch is set
	refined                      // the cell is first converted to its type's refined form: see package decode
	asText                       // a string column gets the value as text, such as 7 or {"id":7}
	asUTF8                       // Avro's bytes fill a string column: unchanged if they are UTF-8, and else in base64
	viaJSON                      // any other pair, such as a long in a decimal column: written as JSON and read back
	asDeclared                   // a nested field follows its declaration, and counts the values that do not convert
)

// binding is the plan for converting the values of one writer's type to a column, or to a field nested in a column. It
// is worked out once per writer, so that a converter need not compare names or types for each record.
type binding struct {
	conversion conversion
	from       *decode.Type
	source     slot // where the value is, if it fills a field of a struct or a top-level column
	// parts has a binding for each of the column's fields (byFields, byEntries), for each of the union's branches
	// (byBranch), for the refined form (refined), or for a value that needs no JSON (asDeclared).
	parts     []binding
	fallbacks []fallback   // for the struct's fields that the writer lacks
	unheld    []slot       // the slots that have no column, whose values are counted as lost
	id        int          // of the column
	leaves    int          // how many primitive fields the column has
	json      *decode.Type // for viaJSON: the type that reads JSON into the column's cells
	declared  *Column      // for asDeclared: see declarationOf
	coercion  coercion     // likewise
	widestID  int          // for viaJSON: the column's id if it is a decimal of 38 digits; see Set.overflow
}

// bind chooses the conversion from a writer's type to a column, and likewise for everything nested in them. writer
// selects the entries that say which slot fills which field of a struct. It is empty if fields match by name alone.
func bind(from *decode.Type, to *datafile.Column, writer string) binding {
	b := binding{from: from, id: to.ID, leaves: to.Leaves()}
	fillsStruct := to.Kind == datafile.Struct && (from.IsRecord() || inStruct.branches(from) != nil)
	switch {
	case to.DeclaredType != "":
		b.bindDeclared(to, writer)
	case fillsStruct:
		b.bindFields(to, writer)
	case from.For(to.Kind) != from:
		b.conversion = refined
		b.parts = []binding{bind(from.For(to.Kind), to, writer)}
	case from.HasBranches():
		b.conversion = byBranch
		for _, branch := range from.Fields {
			b.parts = append(b.parts, bind(branch.Type, to, writer))
		}
	case to.Kind.Nested() && from.Kind == to.Kind && !from.Opaque:
		b.conversion = byEntries
		for i := range to.Fields {
			b.parts = append(b.parts, bind(from.Fields[i].Type, &to.Fields[i], writer))
		}
	case sameCells(from, to):
		b.conversion = copied
	case to.Kind == datafile.String && from.Branch != nil && family(from) == datafile.String:
		b.conversion = asUTF8
	case to.Kind == datafile.String:
		b.conversion = asText
	default:
		b.bindJSON(to)
	}
	return b
}

// bindFields binds each field of a struct column to the slot that fills it.
func (b *binding) bindFields(to *datafile.Column, writer string) {
	slots := inStruct.slots(b.from)
	matched := match(fieldNames(to.Fields), slots.fields, writer)
	// A value that is not a struct has one slot, such as /long. If no field holds that slot, the value is not one of
	// the struct's branches, and only the general conversion is left.
	if b.from.Kind != datafile.Struct && matched[0] == none {
		b.bindJSON(to)
		return
	}

	b.conversion = byFields
	b.parts = make([]binding, len(to.Fields))
	b.unheld = slots.unheld(matched)
	for field, i := range matched {
		if i != none {
			b.parts[i] = bind(slots.fields[field].Type, &to.Fields[i], writer)
			b.parts[i].source = slots.places[field]
		}
	}

	for i := range to.Fields {
		if f := &to.Fields[i]; f.Defaults != nil && b.parts[i].conversion == absent {
			read := func(raw []byte) datafile.Cell { return readDefault(f, raw) }
			b.fallbacks = appendFallbacks(b.fallbacks, i, f, namesOf(f, f.Name)[0], b.from, read)
		}
	}
}

func (b *binding) bindDeclared(to *datafile.Column, writer string) {
	b.conversion = asDeclared
	b.declared = declarationOf(to)
	b.coercion = b.declared.coercion()
	if direct := bind(b.from, &b.declared.Column, writer); !b.declared.takesJSONOf(&direct) {
		b.parts = []binding{direct}
	}
}

func (b *binding) bindJSON(to *datafile.Column) {
	b.conversion = viaJSON
	b.json = decode.ColumnType(to)
	if to.Precision == datafile.MaxPrecision {
		b.widestID = to.ID
	}
}

// sameCells reports whether a type's cells can go into a column unchanged. An Int's cell can go into a Long column, for
// example, but a decimal's cell cannot go into a column of another scale.
func sameCells(from *decode.Type, to *datafile.Column) bool {
	switch to.Kind {
	case datafile.Long:
		return from.Kind == datafile.Int || from.Kind == datafile.Long
	case datafile.Double:
		return from.Kind == datafile.Float || from.Kind == datafile.Double
	case datafile.Binary:
		return from.Kind == datafile.Binary || from.Kind == datafile.String
	}
	return from.Plain() && from.Kind == to.Kind && from.Scale == to.Scale && from.Precision <= to.Precision
}

// rootBinding is the plan for filling all top-level columns of a source from one writer's type.
type rootBinding struct {
	columns   []columnBinding
	unheld    []slot
	fallbacks []fallback
	paths     []pathInto
}

// columnBinding is the binding of one top-level column.
type columnBinding struct {
	binding
	position int    // of the column among the shredder's
	target   bool   // the column must hold every value of its field, so one that it lacks is counted
	coerced  bool   // the column is declared, and is filled from the value's JSON as if that were plain JSON
	path     string // for a declared path, what follows the slot's name: id for user.id
}

// withLatestNames returns a copy of columns in which each has the entries of its field's target among the latest
// columns. A shredder keeps the columns that its file began with, while the set goes on learning. With outdated
// entries, the column town would take a new field named town, although the set has just given that field the column
// town_2.
func withLatestNames(columns, latest []Column, source Source) []Column {
	positions, _ := targetsOf(latest, source)
	targets := map[field]*Column{}
	for _, position := range positions {
		targets[latest[position].key()] = &latest[position]
	}
	columns = slices.Clone(columns)
	for i := range columns {
		if target := targets[columns[i].key()]; target != nil {
			columns[i].Column = withNamesOf(columns[i].Column, &target.Column)
		}
	}
	return columns
}

// bindRoot works out how a writer's type fills the columns of a source. It matches the slots with the fields' targets,
// and then binds every column of each matched field, so that a column and its pending replacement are both filled.
func bindRoot(columns []Column, source Source, t *decode.Type, writer string) *rootBinding {
	slots := levelOf(source).slots(t)
	targets, names := targetsOf(columns, source)
	matched := match(names, slots.fields, writer)

	fieldOf := map[string]int{}
	for field, i := range matched {
		if i == none {
			continue
		}
		fieldOf[columns[targets[i]].Field] = field
		if columns[targets[i]].input == plainJSON {
			matched[field] = none
		}
	}

	r := &rootBinding{unheld: slots.unheld(matched), paths: pathsIntoDefaults(columns, source)}
	for position := range columns {
		c := &columns[position]
		if c.Source != source || c.input == plainJSON {
			continue
		}

		b := columnBinding{position: position, target: slices.Contains(targets, position)}
		field, ok := fieldOf[c.Field]
		if !ok && c.path {
			field, b.path, ok = startOfPath(&slots, matched, c.Field)
		}
		if ok {
			b.binding = bind(slots.fields[field].Type, &c.Column, writer)
			b.source = slots.places[field]
			b.coerced = b.path != "" || c.takesJSONOf(&b.binding)
			r.columns = append(r.columns, b)
		} else if c.Defaults != nil {
			r.fallbacks = appendFallbacks(r.fallbacks, position, &c.Column, c.Field, t, c.readDefault)
		}
	}
	return r
}

// startOfPath returns the slot with which a declared path begins, and the rest of the path. For user.id, these are the
// slot user and the path id. A field of a branch, such as Card/user, counts only if it has a column.
func startOfPath(slots *slots, matched []int, path string) (field int, rest string, ok bool) {
	for i, place := range slots.places {
		rest, begins := strings.CutPrefix(path, place.name+".")
		hasThatName := place.name == slots.fields[i].Name || matched[i] != none
		if begins && hasThatName {
			return i, rest, true
		}
	}
	return none, "", false
}

// takesJSONOf reports whether a declared column must be filled from the JSON text of a binding's values, because they
// have another type than the declared one. The declaration's rules then apply as they do to plain JSON: for example, a
// long in a column declared as timestamp_s counts seconds.
func (c *Column) takesJSONOf(b *binding) bool {
	if c.origin != declared {
		return false
	}

	if c.kind == kindString {
		return b.conversion == asUTF8 || b.conversion == byBranch // In a declared string, bytes are always base64.
	}
	return c.kind == kindJSON || b.conversion != copied
}
