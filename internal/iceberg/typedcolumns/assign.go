package typedcolumns

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// assignment decides which column holds each slot of a writer's type, at the top level of a table or within one struct.
// It uses the subject's history to do so. Its method entries then writes the decision down in the columns' entries, so
// that match can repeat it without the history.
//
// Its methods take a slot's index, which they call field, and a column's index.
type assignment struct {
	*pairing
	slots
	writer     string
	identities []*identity // by slot; nil without a writer
	lineage    *lineage    // likewise

	// inline is the type whose fields are directly the columns, and inlineBranch is its index in the union, or none.
	// inline is nil if every branch has a column of its own instead. See branches.go.
	inline       *decode.Type
	inlineBranch int
	ambiguous    map[string]bool // the branch names that mean another branch, or none, in some other version
}

// assign pairs the slots of t with the existing columns, which are given by their entries. It tries the strongest
// evidence first: an entry for this very writer, then the field's identity, then its names, and last its aliases. For a
// slot that remains without a column, matched has -1.
func assign(columns []knownAs, at level, t *decode.Type, h history) *assignment {
	a := &assignment{slots: at.slots(t), writer: h.writer, inline: t, inlineBranch: none}
	a.pairing = newPairing(columns, a.fields, h.writer)
	if h.writer == "" {
		a.matched = match(columns, a.fields, "")
		return a
	}

	u := traceUnion(columns, at, t, h)
	a.inline, a.inlineBranch = u.inlineOf(h.writer, t)
	a.ambiguous = u.ambiguous(h.writer)

	l, fieldOf := u.lineage(), map[*identity]int{}
	a.lineage = l
	for i, f := range a.fields {
		id := l.byUse[use{h.writer, f.Name}]
		if id == nil { // The lineage does not follow the fields of a branch that is not inline.
			id = &identity{}
		}
		a.identities = append(a.identities, id)
		fieldOf[id] = i
	}

	owned := a.pairByIdentity(l, fieldOf)

	// l.all is ordered by age. So if two fields have both had a column's name, the older field gets the column.
	for _, id := range l.all {
		if field, ok := fieldOf[id]; ok {
			a.pairByName(field, owned)
		}
	}

	for field := range a.fields {
		if a.needsColumn(field) {
			a.pairByHint(field, owned, l)
		}
	}
	return a
}

// needsColumn reports whether a slot gets a column if it has none. Slots overlap, since Card and Card/issuer have the
// same data, and only one of them needs a column. For the inline branch, that is each field (Card/issuer). For any
// other branch, it is the branch as a whole (Voucher). The remaining slots only fill columns that exist already.
func (a *assignment) needsColumn(field int) bool {
	place := a.places[field]
	inline := a.inline != nil && place.branch == a.inlineBranch
	return place.isBranch != inline
}

// pairByIdentity gives each slot the column that holds the same field in another version. For example, city in schema 2
// gets the column with the entry "schema 1: town" if the lineage says that town was renamed to city.
//
// It returns which columns are owned, which means that they hold some field of the lineage, even one that this writer
// lacks. The weaker rules must not give an owned column to another field.
func (a *assignment) pairByIdentity(l *lineage, fieldOf map[*identity]int) (owned []bool) {
	owned = make([]bool, len(a.columns))
	// A field can have two columns if its history was incomplete when it got the second. The first pass therefore
	// prefers the column that has held the field's present name.
	for _, needsName := range []bool{true, false} {
		for column, names := range a.columns {
			for _, u := range names.uses() {
				id := l.byUse[u]
				owned[column] = owned[column] || id != nil
				field, wanted := fieldOf[id]
				if wanted && (!needsName || names.hasHeld(a.fields[field].Name)) {
					a.pair(field, column)
				}
			}
		}
	}
	return owned
}

// pairByName gives a slot a column that is not owned, and has held a field of the same name. Such a column comes from
// another subject, a deleted version, plain JSON or a declaration. It prefers a column whose latest name is the slot's,
// then one that has ever held that name, and then one that has held the field's name in another version.
func (a *assignment) pairByName(field int, owned []bool) {
	name := a.fields[field].Name
	a.pairFirst(field, func(column int) bool { return !owned[column] && a.columns[column].latest() == name })
	a.pairFirst(field, func(column int) bool { return !owned[column] && a.columns[column].hasHeld(name) })
	for _, u := range slices.Backward(a.identities[field].uses) {
		if u.name != name {
			name = u.name
			a.pairFirst(field, func(column int) bool { return !owned[column] && a.columns[column].hasHeld(name) })
		}
	}
}

// pairByHint follows a rename, or a change of a union, whose earlier version the subject no longer has. It looks for a
// column that is not owned and has held one of these names: the slot's name without its branch (issuer for
// Card/issuer), or one of its aliases.
func (a *assignment) pairByHint(field int, owned []bool, l *lineage) {
	f := &a.fields[field]
	for _, alias := range append([]string{a.places[field].name}, f.Aliases...) {
		a.pairFirst(field, func(column int) bool { return !owned[column] && a.columns[column].hasHeld(alias) })
	}

	// korvet 0.3.0 noted a Protobuf rename only as a name, which repair.go has turned into "formerly: city". That entry
	// is trusted only if no version has a field of the column's first name, which could be its real owner.
	a.pairFirst(field, func(column int) bool {
		names := a.columns[column]
		forgotten := !owned[column] && l.byName[names[0]] == nil
		return f.Tag != "" && forgotten && slices.Contains(names, formerPrefix+f.Name)
	})
}

// history returns the types that a slot's field has in the subject's versions, for assigning the columns nested in it.
func (a *assignment) history(field int) history {
	if a.writer == "" {
		return history{}
	}
	h := history{writer: a.writer, versions: a.identities[field].versions}
	if column := a.matched[field]; column >= 0 && a.fields[field].Name != "" {
		h.unproven = len(a.columns[column].uses()) == 0
	}
	return h
}

// addColumn gives a field a new column, after the others.
func (a *assignment) addColumn(field int) {
	a.matched[field], a.columns = len(a.columns), append(a.columns, nil)
}

// entries returns the entries that each column must have from now on, so that match reaches this assignment's result.
// It only ever adds entries, of two forms:
//
//   - A plain name, such as "city", which holds for all writers. A column gets its slot's name, unless that would
//     confuse other writers: another column has the name, or it is ambiguous.
//   - An entry for this writer, such as "schema 2: city". A column gets it if its plain names would select the wrong
//     slot or none, or if no entry links it to its field under this name yet.
func (a *assignment) entries() []knownAs {
	columnsNamed, fieldOf := map[string]int{}, map[int]int{}
	for _, names := range a.columns {
		for _, name := range names {
			columnsNamed[name]++
		}
	}
	for field, column := range a.matched {
		fieldOf[column] = field
	}

	byName, all := fieldsByName(a.fields), make([]knownAs, len(a.columns))
	for column, names := range a.columns {
		names = slices.Clone(names)
		field, holds := fieldOf[column]
		// own is what the column holds for this writer. An empty name means no field, unless the writer has a slot
		// without a name. Then noSlot has to say so.
		own := use{writer: a.writer}
		if holds {
			own.name = a.fields[field].Name
		} else if _, hasUnnamed := byName[""]; hasUnnamed {
			own.name = noSlot
		}

		free := columnsNamed[own.name] == 0 && !a.isAmbiguous(own.name)
		if holds && !slices.Contains(names, own.name) && (free || a.writer == "") {
			names = append(names, own.name)
			columnsNamed[own.name]++
		}

		// An entry for the writer is needed if one of the column's plain names would select another slot.
		needed := slices.ContainsFunc(names, func(name string) bool {
			_, present := byName[name]
			return present && name != own.name
		})
		if holds && a.writer != "" {
			sole := columnsNamed[own.name] == 1 && slices.Contains(names, own.name)
			needed = needed || !sole || !a.identities[field].linkedTo(names, own.name)
		}

		if _, stated := names.nameIn(a.writer); needed && !stated && a.writer != "" {
			names = append(names, own.entry())
		}
		all[column] = names
	}
	return all
}

// isAmbiguous reports whether a slot's name, or the branch that it begins with, means something else for another
// writer. For example, Card/issuer may belong to a.Card in one version and to b.Card in another. A column must not get
// such a name as a plain entry, or it would be filled from the other writer's slot too.
func (a *assignment) isAmbiguous(name string) bool {
	branch, _, _ := strings.Cut(name, branchSeparator)
	return a.ambiguous[name] || a.ambiguous[branch]
}

// linkedTo reports whether a column has an entry, such as "schema 1: town", for a version in which this field has the
// given name. pairByIdentity finds the column through such an entry.
func (id *identity) linkedTo(names knownAs, name string) bool {
	return slices.ContainsFunc(names.uses(), func(u use) bool { return u.name == name && slices.Contains(id.uses, u) })
}
