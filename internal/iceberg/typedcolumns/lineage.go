package typedcolumns

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// This file follows fields through the versions of a subject, because neither a name nor a Protobuf number identifies a
// field by itself. See docs/adr/typed-columns.md. These three versions have two fields, and so two identities:
//
//	version 1   version 2            version 3
//	town        city, alias town     city        the first identity
//	                                 town        the second identity

// history lists the type that each version of a subject has at one place, such as the whole record or its field
// address. Only Avro and Protobuf can express a rename. Other types have the zero history, and their fields match by
// name alone.
type history struct {
	writer   string    // the writer that is being learned, as in "schema 7"
	versions []version // ascending
	// unproven is set if the field's column has no entry for any writer. It has then never been checked against a
	// history, and may have held the values of other fields. See joiner.restore.
	unproven bool
}

// version is the type that one version of a subject has at the place of its history.
type version struct {
	writer string
	number int32
	typ    *decode.Type
}

// within returns the history of a part of a list or a map: part 0 is the element or the key, and part 1 is a map's
// value. It omits the versions that have no type of this kind here, not even as a branch of a union.
func (h history) within(kind datafile.Kind, part int) history {
	inner := history{writer: h.writer, unproven: h.unproven}
	for _, v := range h.versions {
		candidates := []decode.Field{{Type: v.typ}}
		if v.typ.HasBranches() {
			candidates = v.typ.Fields
		}
		for _, f := range candidates {
			if t := f.Type.For(kind); t.Kind == kind {
				inner.versions = append(inner.versions, version{v.writer, v.number, t.Fields[part].Type})
			}
		}
	}
	return inner
}

// uniform reports whether every version has the kind, precision and scale of a type.
func (h history) uniform(t *decode.Type) bool {
	return !slices.ContainsFunc(h.versions, func(v version) bool {
		return v.typ.Kind != t.Kind || v.typ.Precision != t.Precision || v.typ.Scale != t.Scale
	})
}

// identity is one field, or one branch of a union, through all versions and under all its names.
type identity struct {
	uses       []use         // its name in each version that has it, oldest first
	versions   []version     // its type in each of those versions
	last       decode.Field  // the field as the latest of those versions declares it
	statements []statedField // its declaration in each of those versions
	live       bool          // the version that was added last has the field
}

// lineage has the identities of a record's fields, or of a union's branches. It is built by adding the versions in
// ascending order.
type lineage struct {
	all      []*identity // in the order of their first versions
	byUse    map[use]*identity
	byName   map[string]*identity // the identity that had each name last
	previous *version             // the version that was added last
}

func newLineage() *lineage {
	return &lineage{byUse: map[use]*identity{}, byName: map[string]*identity{}}
}

// add extends the lineage with the next version. Each field continues the identity that the strongest rule finds for
// it, or else begins a new one. A rule is tried on all fields before the next rule is, so that a weak match cannot take
// an identity from a strong one. prefix turns a field's name into its slot's, as Card/ does.
func (l *lineage) add(v *version, prefix string, rules []rule) {
	fields := v.typ.Fields
	found, taken := make([]*identity, len(fields)), map[*identity]bool{}
	for _, rule := range rules {
		for i := range fields {
			if found[i] != nil {
				continue
			}
			if id := rule(&fields[i], taken); id != nil && !taken[id] {
				found[i], taken[id] = id, true
			}
		}
	}

	for _, id := range l.all {
		id.live = false
	}
	for i, f := range fields {
		id, u := found[i], use{v.writer, prefix + f.Name}
		if id == nil {
			id = &identity{}
			l.all = append(l.all, id)
		}
		id.uses = append(id.uses, u)
		id.versions = append(id.versions, version{v.writer, v.number, f.Type})
		id.statements = append(id.statements, statedField{v.writer, v.typ, &fields[i]})
		id.last, id.live = f, true
		l.byName[f.Name] = id
		if l.byUse[u] == nil { // A subject can have one schema as two versions. The first one counts.
			l.byUse[u] = id
		}
	}
	l.previous = v
}

// rule returns the identity that a field of the next version continues, or nil.
type rule func(f *decode.Field, taken map[*identity]bool) *identity

// rules lists the rules that recognize an earlier field in a field of the next version, strongest first:
//
//	liveName      the previous version has a field of this name
//	newAlias      the field has a new alias, which names a field of the previous version
//	droppedName   a field of this name was dropped earlier, and now returns
//	number        the previous version has a field with this Protobuf number and type; see keepsNumbers
//	anyAlias      one of the field's aliases was the name of a field in any earlier version
//	earlierName   a field had this name before it was renamed
func (l *lineage) rules(next *version) []rule {
	byTag, oldAliases := map[string]*identity{}, map[string]bool{}
	trusted := l.keepsNumbers(next)
	for _, id := range l.all {
		if !id.live {
			continue
		}
		if trusted && id.last.Tag != "" {
			byTag[id.last.Tag] = id
		}
		for _, alias := range id.last.Aliases {
			oldAliases[alias] = true
		}
	}

	named := func(name string, live bool) *identity {
		if id := l.byName[name]; id != nil && id.last.Name == name && id.live == live {
			return id
		}
		return nil
	}
	liveName := func(f *decode.Field, _ map[*identity]bool) *identity { return named(f.Name, true) }
	newAlias := func(f *decode.Field, taken map[*identity]bool) *identity {
		for _, alias := range f.Aliases {
			if id := named(alias, true); id != nil && !taken[id] && !oldAliases[alias] {
				return id
			}
		}
		return nil
	}
	droppedName := func(f *decode.Field, _ map[*identity]bool) *identity { return named(f.Name, false) }
	number := func(f *decode.Field, _ map[*identity]bool) *identity { return byTag[f.Tag] }
	anyAlias := func(f *decode.Field, taken map[*identity]bool) *identity {
		for _, alias := range f.Aliases {
			if id := l.byName[alias]; id != nil && !taken[id] {
				return id
			}
		}
		return nil
	}
	earlierName := func(f *decode.Field, _ map[*identity]bool) *identity { return l.byName[f.Name] }

	return []rule{liveName, newAlias, droppedName, number, anyAlias, earlierName}
}

// keepsNumbers reports whether a Protobuf number stands for the same field in the next version as in the previous one.
// That is not certain if a version between them is missing, since it may have dropped the field and freed its number.
// Nor is it if both versions number their fields without gaps and a field has changed its number. For example, if a=1,
// b=2, c=3 is followed by c=1, d=2, then c has been renumbered, and d is not taken for b under a new name.
func (l *lineage) keepsNumbers(next *version) bool {
	if l.previous == nil || l.previous.number+1 != next.number {
		return false
	}

	moved := func(f decode.Field) bool {
		id := l.byName[f.Name]
		return id != nil && id.live && id.last.Name == f.Name && id.last.Number != f.Number
	}
	return !l.previous.typ.Positional || !next.typ.Positional || !slices.ContainsFunc(next.typ.Fields, moved)
}
