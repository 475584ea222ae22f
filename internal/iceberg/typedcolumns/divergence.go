package typedcolumns

import (
	"hash/crc32"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// This file finds the change events that make a table differ from the database's.

func (r *reader) readsEvents() bool { return r.unwraps || r.decoding.Flattening.On }

// checkEvent notes what is wrong with the last record, if the table holds change events.
func (s *Shredder) checkEvent(r *record.Record) {
	if !s.reader.readsEvents() || r.Value == nil || s.reader.deletesRow() {
		return
	}
	if s.reader.operationIs("t") {
		s.note(Truncation, 0, nil)
		return
	}

	s.keyForm = keyForm(r, s.reader.parts[Value].outcome.Named)
	s.notePlaceholders(Row)
	s.notePlaceholders(Value)
}

// keyForm returns a hash of what a key has besides its values: a schema's id, Connect's schema, or the names of JSON
// fields. Compaction compares bytes, so a row of the database has one row in the table for each form of its key. The
// result is 0 if the form is not known.
func keyForm(r *record.Record, valueNamesSchema bool) (form uint32) {
	const prefixBytes, longBytes = 5, 8
	if _, err := schema.ParseWithHeader(r.Key, nil); err == nil {
		if !valueNamesSchema || len(r.Key) == longBytes { // A binary number can begin like a schema's id.
			return 0
		}
		return crc32.ChecksumIEEE(r.Key[:prefixBytes])
	}

	isObject := jsonscan.Members(r.Key, func(name, raw []byte) {
		form = crc32.Update(form, crc32.IEEETable, name)
		if string(name) == "schema" && raw[0] == '{' {
			form = crc32.Update(form, crc32.IEEETable, raw)
		}
	})
	if !isObject {
		return 0
	}
	return form
}
