package jsoncolumns

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// assignment decides which columns hold the fields of a writer's struct, and then gives the columns the entries with
// which match reaches the same result.
type assignment struct {
	*pairing
	writer     string
	fields     []decode.Field
	identities []*identity // by field; nil without a writer
}

// assign finds the fields' columns among the existing ones.
func assign(columns []knownAs, fields []decode.Field, h history) *assignment {
	a := &assignment{pairing: newPairing(columns, fields, h.writer), writer: h.writer, fields: fields}
	if h.writer == "" {
		a.matched = match(columns, fields, "")
		return a
	}
	l, fieldOf := traceFields(h), map[*identity]int{}
	for i, f := range fields {
		id := l.byUse[use{h.writer, f.Name}]
		if id == nil { // the field without a name of a whole source
			id = &identity{}
			l.all = append(l.all, id)
		}
		a.identities, fieldOf[id] = append(a.identities, id), i
	}
	owned := a.pairByIdentity(l, fieldOf)
	for _, id := range l.all { // the older field gets a column whose name both have had
		if field, ok := fieldOf[id]; ok {
			a.pairByName(field, owned)
		}
	}
	for field := range fields {
		a.pairByHint(field, owned, l)
	}
	return a
}

// pairByIdentity pairs the fields with the columns that hold other versions of them. It returns which columns hold any
// field of the lineage.
func (a *assignment) pairByIdentity(l *lineage, fieldOf map[*identity]int) (owned []bool) {
	owned = make([]bool, len(a.columns))
	for _, needsName := range []bool{true, false} { // a field has two columns if its history was incomplete at first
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

// pairByName gives a field a column that comes from elsewhere: from another subject, a deleted version, plain JSON or a
// declaration.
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

// pairByHint follows a rename whose earlier version the subject no longer has.
func (a *assignment) pairByHint(field int, owned []bool, l *lineage) {
	f := &a.fields[field]
	for _, alias := range f.Aliases {
		a.pairFirst(field, func(column int) bool { return !owned[column] && a.columns[column].hasHeld(alias) })
	}
	a.pairFirst(field, func(column int) bool {
		names := a.columns[column]
		forgotten := !owned[column] && l.byName[names[0]] == nil
		return f.Tag != "" && forgotten && slices.Contains(names, formerPrefix+f.Name)
	})
}

// history returns the history of a field's type.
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

// entries returns the entries that each column must have from now on.
func (a *assignment) entries() []knownAs {
	holders, fieldOf := map[string]int{}, map[int]int{}
	for _, names := range a.columns {
		for _, name := range names {
			holders[name]++
		}
	}
	for field, column := range a.matched {
		fieldOf[column] = field
	}
	byName, all := fieldsByName(a.fields), make([]knownAs, len(a.columns))
	for column, names := range a.columns {
		names = slices.Clone(names)
		field, holds := fieldOf[column]
		own := use{writer: a.writer}
		if holds {
			own.name = a.fields[field].Name
		}
		if holds && !slices.Contains(names, own.name) && (holders[own.name] == 0 || a.writer == "") {
			names = append(names, own.name)
			holders[own.name]++
		}
		needed := slices.ContainsFunc(names, func(name string) bool { // it would take another field
			_, present := byName[name]
			return present && name != own.name
		})
		if own.name != "" && a.writer != "" {
			sole := holders[own.name] == 1 && slices.Contains(names, own.name)
			needed = needed || !sole || !a.identities[field].linkedTo(names, own.name)
		}
		if _, stated := names.nameIn(a.writer); needed && !stated && a.writer != "" {
			names = append(names, own.entry())
		}
		all[column] = names
	}
	return all
}

// linkedTo reports whether a column states that it holds the identity under a name.
func (id *identity) linkedTo(names knownAs, name string) bool {
	return slices.ContainsFunc(names.uses(), func(u use) bool { return u.name == name && slices.Contains(id.uses, u) })
}
