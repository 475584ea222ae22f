package typedcolumns

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// A slot is a part of a value that can have a column, at the table's top level or in a struct. Usually, the slots are
// just the fields of a record. But a struct keeps its shape when an Avro type becomes a branch of a union, or the
// reverse, so an Avro type offers its data in both shapes. If the record Card has the field issuer, and Voucher has
// code:
//
//	type              slot           what it is
//	Card              issuer         a field of a record
//	                  /Card          the whole record, for a struct that began as a union
//	[Card, Voucher]   Card           a branch of a union
//	                  Card/issuer    a field of a branch, for a struct that began as that record
//	                  Voucher        the other branch
//	                  Voucher/code   and its field
//
// branchSeparator joins the parts of these names. Avro's own names cannot contain it.
const branchSeparator = "/"

// none is the index of something that does not exist.
const none = -1

// slot locates a part of a value, such as a field or a branch, in the value's cell.
type slot struct {
	branch int    // the index in the union, or none if the value is not a union
	field  int    // the index in the record, or none for the whole value or branch
	name   string // the name for a new column, without the branch: issuer for Card/issuer
	typ    *decode.Type
	record *decode.Type // that has the field

	isBranch bool // the slot is a whole branch, as Card and /Card are
}

// in returns the slot's cell within a value. If the record that would contain it is null, it returns that null cell.
func (s *slot) in(value *datafile.Cell) *datafile.Cell {
	if s.branch != none {
		value = &value.Items[s.branch]
	}
	if s.field != none && value.Valid {
		value = &value.Items[s.field]
	}
	return value
}

// slots lists the slots of a type, in two slices with the same indexes.
type slots struct {
	places []slot
	fields []decode.Field // each slot's type and full name, such as Card/issuer
}

// level says where the columns for a value's slots are. That decides the slots of a value that is not a record, such as
// a bare string.
type level uint8

const (
	inStruct level = iota // the fields of a struct column; such a value can only be a branch
	topLevel              // the table's own columns; such a value is a slot without a name, as for decoded_value
	keyLevel              // the key's column; even a record is one slot without a name, as for decoded_key
)

func levelOf(source Source) level {
	if source == Key {
		return keyLevel
	}
	return topLevel
}

// record returns a record whose fields are the slots of t, not counting branches. That is t itself if it is a record,
// except for a key. Any other type gives a record without fields in a struct, and elsewhere a record with t as its
// only, unnamed field.
func (l level) record(t *decode.Type) *decode.Type {
	switch {
	case t.IsRecord() && l != keyLevel:
		return t
	case l == inStruct:
		return &decode.Type{Kind: datafile.Struct}
	}
	return &decode.Type{Kind: datafile.Struct, Fields: []decode.Field{{Type: t}}}
}

// splits reports whether a type is a union whose branches have slots.
func (l level) splits(t *decode.Type) bool { return t.HasBranches() && l != keyLevel }

// branches returns the branches of an Avro type. A type that is not a union is its own only branch, with a name such as
// /Card. The result is nil for the types of other formats, and for keys.
func (l level) branches(t *decode.Type) []decode.Field {
	switch {
	case l.splits(t):
		return t.Fields
	case t.Branch != nil && l != keyLevel:
		return []decode.Field{{Name: branchSeparator + t.Branch.Name, Type: t}}
	}
	return nil
}

// slots lists the slots of a type. The fields of each branch come before the branch itself.
func (l level) slots(t *decode.Type) (s slots) {
	if !l.splits(t) {
		s.addFields(l, t, none, "")
		for _, own := range l.branches(t) {
			s.add(slot{branch: none, field: none, name: t.Branch.Name, isBranch: true}, own)
		}
		return s
	}

	for i, branch := range t.Fields {
		s.addFields(l, branch.Type, i, branch.Name+branchSeparator)
		s.add(slot{branch: i, field: none, name: branch.Name, isBranch: true}, branch)
	}
	return s
}

func (s *slots) add(place slot, f decode.Field) {
	place.typ = f.Type
	s.places = append(s.places, place)
	s.fields = append(s.fields, f)
}

func (s *slots) addFields(l level, t *decode.Type, branch int, prefix string) {
	record := l.record(t)
	for i, f := range record.Fields {
		place := slot{branch: branch, field: i, name: f.Name, record: record}
		if record != t {
			place.field = none
		}
		f.Name = prefix + f.Name
		s.add(place, f)
	}
}

// unheld returns the slots that have no column, so that their values are lost. matched has the column of each slot, or
// none. A branch and its fields have the same data, so only the shape that the columns use is considered: if
// Card/issuer has a column, Card is not lost, and if Card has one, Card/issuer is not.
func (s *slots) unheld(matched []int) (lost []slot) {
	byFields := map[int]bool{none: true}
	// Fields are checked last, so that they win if both a branch and one of its fields have columns.
	for _, isBranch := range []bool{true, false} {
		for i, place := range s.places {
			if matched[i] != none && place.isBranch == isBranch {
				byFields[place.branch] = !isBranch
			}
		}
	}

	for i, place := range s.places {
		if matched[i] == none && place.isBranch != byFields[place.branch] {
			lost = append(lost, place)
		}
	}
	return lost
}

// structForm returns the form of a type with which to fill a struct column: its refined form if only that is a Struct,
// and otherwise the type itself.
func structForm(t *decode.Type) *decode.Type {
	if form := t.For(datafile.Struct); form.Kind == datafile.Struct {
		return form
	}
	return t
}
