package tablecheck

import (
	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

const (
	// maxFields and maxNameBytes bound the memory for records that use data as the names of their members. Both are above
	// what a table can be set to allow.
	maxFields    = 16_384
	maxNameBytes = 1025
)

// field is a top-level field of the records.
type field struct {
	name        string
	hasValue    bool
	firstRecord int // the number of the first record that filled the field's column, or 0
	bytesBefore int // the size of the values before the first record that has the field, even as null
}

// fields lists fields in the order of their first appearance.
type fields struct {
	list   []*field
	byName map[string]*field

	byFold map[string]*field // the first field of each name in lower case
}

func (s *fields) add(name string, bytesBefore int) *field {
	if s.byName == nil {
		s.byName = map[string]*field{}
		s.byFold = map[string]*field{}
	}

	f := &field{name: name, bytesBefore: bytesBefore}
	s.list = append(s.list, f)
	s.byName[name] = f
	if folded := autotype.Fold(name); s.byFold[folded] == nil {
		s.byFold[folded] = f
	}
	return f
}

func (s *fields) addMembers(object []byte, bytesBefore int) {
	jsonscan.Members(object, func(name, value []byte) {
		name = name[:min(len(name), maxNameBytes)]
		f := s.byName[string(name)]
		if f == nil && len(s.list) < maxFields {
			f = s.add(string(name), bytesBefore)
		}
		if f != nil && !f.hasValue {
			f.hasValue = !meansMissing(value)
		}
	})
}

// fill notes that a record fills a field's column, and reports whether it is the first to do so.
func (s *fields) fill(name string, record, bytesBefore int) bool {
	f := s.byName[name]
	if f == nil {
		f = s.byFold[autotype.Fold(name)]
	}
	if f == nil {
		f = s.add(name, bytesBefore)
	}
	if f.firstRecord != 0 {
		return false
	}

	f.firstRecord = record
	return true
}
