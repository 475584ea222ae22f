package typedcolumns

import (
	"encoding/json"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// A record whose schema lacks a field gets the default that another version of its record type gives that field. This
// file has the columns learn such defaults, and defaults.go fills the cells. See docs/adr/typed-columns.md.

const (
	// maxDefaults bounds the record types for which one field has a default.
	maxDefaults = 64
	// comparedFields is how many fields identify a record type that has no name.
	comparedFields = 32
)

// statedField is a field of a record in one version of its schema.
type statedField struct {
	writer string
	record *decode.Type
	field  *decode.Field
}

// defaultFor returns the JSON of a column's default in the records of a type, or nil.
func defaultFor(c *datafile.Column, record *decode.Type) []byte {
	for _, d := range c.Defaults {
		if isVersionOf(record, &d) {
			return d.Value
		}
	}
	return nil
}

// isVersionOf reports whether a record is of the type that has stated a default. Without a name, most of its fields must
// be among those of that type.
func isVersionOf(record *decode.Type, d *datafile.Default) bool {
	if len(d.Names) > 0 {
		return slices.ContainsFunc(record.Names(), func(name string) bool { return slices.Contains(d.Names, name) })
	}

	fields := firstFieldNames(record)
	all := len(fields)
	shared := len(slices.DeleteFunc(fields, func(name string) bool { return !slices.Contains(d.Fields, name) }))
	return 2*shared > all
}

func firstFieldNames(record *decode.Type) (names []string) {
	for _, f := range record.Fields[:min(len(record.Fields), comparedFields)] {
		names = append(names, f.Name)
	}
	return names
}

// statements returns the field that a column holds, as each known version states it, oldest first.
func (a *assignment) statements(column int) (list []statedField) {
	field := slices.Index(a.matched, column)
	switch {
	case a.lineage == nil:
	case field != none:
		list = a.identities[field].statements
	default: // The writer lacks the field.
		for _, u := range a.columns[column].uses() {
			if id := a.lineage.byUse[u]; id != nil {
				return id.statements
			}
		}
	}

	if field == none || a.places[field].field == none {
		return list
	}
	return append(slices.Clip(list), statedField{a.writer, a.places[field].record, &a.fields[field]})
}

// addDefaults gives a column the first default that each record type states for its field, and reports whether it has
// added any. A default never changes afterwards, or the rows of an old schema would change with each new one.
func addDefaults(c *datafile.Column, statements []statedField) (added bool) {
	for _, stated := range statements {
		value, has := stated.field.Default()
		if !has || len(c.Defaults) == maxDefaults || defaultFor(c, stated.record) != nil {
			continue
		}

		raw := jsonFor(c, value, stated.writer)
		if raw == nil {
			continue
		}

		// The value gets the spelling that it has once it is read back from the comment.
		d := datafile.Default{Value: []byte(encode(json.RawMessage(raw))), Names: stated.record.Names()}
		if d.Names == nil {
			d.Fields = firstFieldNames(stated.record)
		}
		c.Defaults = append(slices.Clip(c.Defaults), d)
		added = true
	}
	return added
}

// jsonFor returns a writer's value as the JSON that fills a column with it, or nil if the column cannot hold it. A nested
// column may have other names and levels than the value.
func jsonFor(c *datafile.Column, value decode.Value, writer string) []byte {
	var v converter
	v.reset(datafile.MaxCells)
	if !c.Kind.Nested() && c.Kind != datafile.Binary {
		return v.json(value.Type, value.Cell)
	}

	var cell datafile.Cell
	v.convert(new(bind(value.Type, c, writer)), value.Cell, &cell)
	if !cell.Valid {
		return nil
	}
	return v.json(decode.ColumnType(c), &cell)
}

// learnDefaults gives the fields of a struct their defaults, and reports whether it has added any.
func (j *joiner) learnDefaults(columns []datafile.Column, a *assignment) (added bool) {
	for i := 0; j.takesDefaults && i < len(columns); i++ {
		added = addDefaults(&columns[i], a.statements(i)) || added
	}
	return added
}

// learnDefaults gives the top-level columns of an assignment their defaults. keys has their fields. The columns from
// firstNewID on have just been added for this writer, and hasOlderRows means that other writers have come before.
func (s *Set) learnDefaults(a *assignment, keys []field, firstNewID int, hasOlderRows bool) {
	for column, key := range keys {
		target := s.target(key)
		c := *target
		if !addDefaults(&c.Column, a.statements(column)) {
			continue
		}
		if target.ID < firstNewID {
			s.refill(c)
			continue
		}

		*target = c
		if hasOlderRows && !target.IsPending() {
			s.awaitBackfill(target)
		}
	}
}

// refillPaths replaces the columns of the paths into each column whose defaults have changed since an earlier list.
func (s *Set) refillPaths(before []Column, source Source) {
	targets, _ := targetsOf(before, source)
	var outdated []field
	for _, p := range pathsIntoDefaults(s.list, source) {
		path, root := &s.list[p.position], &s.list[p.root]
		i := slices.IndexFunc(targets, func(position int) bool { return before[position].key() == root.key() })
		hasChanged := root.IsPending()
		if i != none {
			hasChanged = gainsDefaults(root, before[targets[i]:targets[i]+1])
		}
		if hasChanged && path == s.target(path.key()) {
			outdated = append(outdated, path.key())
		}
	}

	for _, key := range outdated {
		s.refill(*s.target(key))
	}
}
