package typedcolumns

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// fallback fills a column, or a field of a struct, in the records of a type that lacks its field.
type fallback struct {
	position int  // among the shredder's columns, or the struct's fields
	record   slot // where a writer's value has such a record
	member   string
	cell     datafile.Cell // the default
}

// appendFallbacks adds the fallbacks of a column for which a writer's type has no slot. A union may have one for each of
// its records. read converts a default's JSON to the column's type.
func appendFallbacks(
	list []fallback, position int, c *datafile.Column, member string, t *decode.Type, read func(raw []byte) datafile.Cell,
) []fallback {
	add := func(branch int, record *decode.Type) {
		if raw := defaultFor(c, record); raw != nil && record.IsRecord() {
			list = append(list, fallback{position, slot{branch: branch, field: none, typ: record}, member, read(raw)})
		}
	}

	add(none, t)
	for i := 0; t.HasBranches() && i < len(t.Fields); i++ {
		add(i, t.Fields[i].Type)
	}
	return list
}

// readDefault returns the cell of a column for the JSON of its default.
func readDefault(c *datafile.Column, raw []byte) (cell datafile.Cell) {
	if c.DeclaredType != "" {
		return declarationOf(c).readDefault(raw)
	}

	var arena decode.Arena
	arena.Reset(datafile.MaxCells)
	arena.ReadJSON(decode.ColumnType(c), raw, &cell)
	completeDefault(c, raw, &cell)
	return cell
}

// completeDefault fills each field of a struct by its own rules. One that the struct has gained since its default was
// stored gets its own default.
func completeDefault(c *datafile.Column, raw []byte, cell *datafile.Cell) {
	for i := 0; c.Kind == datafile.Struct && i < len(cell.Items); i++ {
		f := &c.Fields[i]
		if member := jsonscan.Find(raw, f.Name); member != nil {
			cell.Items[i] = readDefault(f, member)
		} else if len(f.Defaults) > 0 {
			cell.Items[i] = readDefault(f, f.Defaults[0].Value)
		}
	}
}

// readDefault is the function readDefault for a top-level column, which may be declared.
func (c *Column) readDefault(raw []byte) (cell datafile.Cell) {
	if !c.Declared() {
		return readDefault(&c.Column, raw)
	}

	var arena decode.Arena
	arena.Reset(datafile.MaxCells)
	c.coercion().read(&arena, raw, &cell)
	return cell
}

// putFallbacks fills some cells with the defaults that apply to a writer's value.
func (v *converter) putFallbacks(fallbacks []fallback, from *datafile.Cell, cells []datafile.Cell) {
	for i := range fallbacks {
		f := &fallbacks[i]
		record := decode.Value{Type: f.record.typ, Cell: f.record.in(from)}
		if record.Cell.Valid && !record.HasMember(f.member) {
			cells[f.position] = f.cell
			v.charge(&f.cell)
		}
	}
}

// charge counts a cell that no record has paid for against the limits of a row.
func (v *converter) charge(cell *datafile.Cell) {
	v.bytes += len(cell.Bytes)
	for i := 0; i < len(cell.Items) && v.arena.Spend(1); i++ {
		v.charge(&cell.Items[i])
	}
}

// defaultsByPath returns the defaults of a column and its nested fields, by the paths of Visit. It is nil without any.
func defaultsByPath(c *datafile.Column) (all map[string][]datafile.Default) {
	visitFields(c, "", func(f *datafile.Column, path string) {
		if f.Defaults == nil {
			return
		}
		if all == nil {
			all = map[string][]datafile.Default{}
		}
		all[path] = f.Defaults
	})
	return all
}

// HasDefaults reports whether the column, or a field nested in it, has a default.
func (c Column) HasDefaults() (has bool) {
	walkFields(&c.Column, func(f *datafile.Column) { has = has || f.Defaults != nil })
	return has
}

// MayHaveDefaults reports whether the column is filled from schemas that can state defaults. Protobuf's cannot.
func (c Column) MayHaveDefaults() bool {
	uses := knownAs(c.Aliases).uses()
	isAvro := func(u use) bool { return !strings.Contains(strings.TrimPrefix(u.writer, writerPrefix), " ") } // names no message
	onlyProtobuf := uses != nil && !slices.ContainsFunc(uses, isAvro)
	return c.FromSchema() && !onlyProtobuf && (c.Source == Value || c.Source == Row)
}

// gainsDefaults reports whether a pending column has a default that one of the earlier columns lacks.
func gainsDefaults(pending *Column, earlier []Column) bool {
	defaults := defaultsByPath(&pending.Column)
	differs := func(c Column) bool { return encode(defaultsByPath(&c.Column)) != encode(defaults) }
	return defaults != nil && slices.ContainsFunc(earlier, differs)
}

// pathInto is the column of a declared path, such as user.id, into a column that has defaults.
type pathInto struct {
	position, root int    // of the two columns among the shredder's
	rest           string // the path within the root
}

// pathsIntoDefaults lists such columns among those of a source.
func pathsIntoDefaults(columns []Column, source Source) (list []pathInto) {
	targets, _ := targetsOf(columns, source)
	for position, c := range columns {
		for i := 0; c.path && c.Source == source && i < len(targets); i++ {
			root := &columns[targets[i]]
			if rest, begins := strings.CutPrefix(c.Field, root.Field+"."); begins && root.HasDefaults() {
				list = append(list, pathInto{position, targets[i], rest})
			}
		}
	}
	return list
}

// putPathDefaults gives the columns of paths the defaults that the fields which they lead to have got.
func (s *Shredder) putPathDefaults(paths []pathInto) {
	for _, p := range paths {
		if root := &s.cells[p.root]; root.Valid && !s.cells[p.position].Valid {
			s.putCoerced(p.position, jsonscan.Find(s.columns[p.root].jsonOf(root), p.rest))
		}
	}
}
