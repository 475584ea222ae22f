package typedcolumns

import (
	"bytes"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// fieldColumns are the positions of the columns that one member of a JSON object fills.
type fieldColumns struct {
	name   string
	all    []int
	target int   // the column that must hold every value
	paths  []int // the columns of declared paths that begin with this member, as user.id does with user
	// only enables the shortcuts in putObject. It is the target's kind if the field has just that column, which is
	// decided and not retyped. Otherwise it is kindTyped.
	only kind
	// times enables another: it is the kind of the field's only column, if that is Auto and has dates or times.
	times datafile.Kind

	// next is the member that followed this one in the last record, and gap is the text between their values, such as
	// `,"price":`. Most records repeat an order, and comparing the gap is faster than scanning a name and looking it
	// up.
	next *fieldColumns
	gap  []byte
}

// maxGap bounds the bytes that a fieldColumns remembers.
const maxGap = 256

// index adds a column to s.objects under each name of its field, so that the JSON members with those names fill it.
func (s *Shredder) index(position int) {
	c := &s.columns[position]
	if s.objects[c.Source] == nil {
		s.objects[c.Source] = map[string]*fieldColumns{}
	}

	columnsOf := func(name string) *fieldColumns {
		if s.objects[c.Source][name] == nil {
			s.objects[c.Source][name] = &fieldColumns{name: name, target: position}
		}
		return s.objects[c.Source][name]
	}

	for _, name := range namesOf(&c.Column, c.Field) {
		f := columnsOf(name)
		f.all = append(f.all, position)
		f.target = position // A pending column comes after the primary.
		f.only = kindTyped
		if len(f.all) == 1 && c.Retyped == nil && !c.Undecided {
			f.only = c.kind
		}
	}

	for i := range len(c.Field) {
		if c.path && c.Field[i] == '.' {
			f := columnsOf(c.Field[:i])
			f.paths = append(f.paths, position)
		}
	}
}

// putObject fills the cells of a JSON object. If a field is repeated, the last one wins, as in most JSON readers.
// Anything but an object gives nulls, and counts as one unfit value. adds means that new fields get columns.
func (s *Shredder) putObject(source Source, object []byte, adds bool) (unfit int, fits, valid bool) {
	misfits := len(s.misfits)
	s.auto.mayRepeat = false
	unfit, fits, valid = s.putMembers(source, object, adds, nil)
	if !s.auto.mayRepeat || !valid {
		return unfit, fits, valid
	}

	// Types follow from the counts of misfits, so those of a superseded value must go too.
	superseded := jsonscan.Superseded(object, jsonscan.SkipSpace(object, 0))
	if superseded == nil {
		return unfit, fits, valid
	}
	s.clear(source)
	s.forgetMisfits(misfits)
	return s.putMembers(source, object, adds, superseded)
}

// putMembers does the work of putObject, without the values that begin at the skipped positions.
func (s *Shredder) putMembers(source Source, object []byte, adds bool, skipped map[int]bool) (unfit int, fits, valid bool) {
	fits = true
	filled := false
	previous := &s.starts[source]
	s.auto.deferred = s.auto.deferred[:0]
	at := 0
	for {
		var f *fieldColumns
		var name []byte // unless f was predicted
		if previous != nil && previous.next != nil && bytes.HasPrefix(object[at:], previous.gap) {
			f = previous.next
			at += len(previous.gap)
		} else {
			f, name, at = s.nextField(source, previous, object, at)
		}
		if at < 0 {
			break
		}

		begin, end, plain := jsonscan.MemberValue(object, at)
		at = end
		if at < 0 {
			break
		}
		raw := object[begin:end]
		previous = f
		if f == &s.unnamed {
			previous = nil
			continue
		}
		if skipped != nil && skipped[begin] {
			continue
		}

		if f != nil {
			filled = true
			if len(f.paths) > 0 {
				unfit += s.putPaths(f, raw)
			}
			cell := &s.cells[f.target]
			s.auto.mayRepeat = s.auto.mayRepeat || cell.Valid || cell.Lost
			if plain && f.only == kindString && !autotype.MayBeTime(raw[1:]) {
				cell.Valid = true
				cell.Bytes = raw[1 : len(raw)-1]
				continue
			}
			if plain && f.times != 0 && autotype.PutTime(cell, f.times, raw[1:len(raw)-1]) {
				continue
			}
			numeric := f.only == kindLong || f.only == kindDouble
			if numeric && decode.PutShortNumber(cell, kindOf[f.only].stored, raw) {
				continue
			}
		}
		if f == nil || len(f.all) == 0 {
			s.deferMember(f, name, raw)
			continue
		}
		if held, fixed := s.putMember(f, name, raw, adds); !held {
			fits = fits && fixed
			unfit++
		}
	}

	if len(s.auto.deferred) > 0 && at != jsonscan.Invalid {
		n, deferredFit := s.putDeferred(source, adds)
		unfit += n
		fits = fits && deferredFit
		filled = true
	}

	if at == jsonscan.Invalid || s.converter.exceeded() {
		if filled {
			s.clear(source)
		}
		return 1, true, false
	}
	return unfit, fits, true
}

// nextField reads the next member's name, as jsonscan.NextMember does, and returns the member's columns, or nil if it
// has none. It records them in previous, the member before it, unless that is nil.
func (s *Shredder) nextField(
	source Source, previous *fieldColumns, object []byte, at int,
) (f *fieldColumns, name []byte, next int) {
	name, next = jsonscan.NextMember(object, at)
	if name == nil {
		return &s.unnamed, nil, next
	}

	f = s.objects[source][string(name)]
	if previous != nil && next-at <= maxGap {
		previous.next = f
		previous.gap = append(previous.gap[:0], object[at:next]...)
	}
	return f, name, next
}

// putMember fills the cells of one JSON member, and reports whether its target holds the value. If not, fixed reports
// that learning would not help, as with NaN, or with "free" in a declared long. f is nil if the member has no column.
func (s *Shredder) putMember(f *fieldColumns, name, raw []byte, adds bool) (held, fixed bool) {
	if f != nil && len(f.all) == 1 && s.auto.plans[f.target] != nil { // the usual case
		s.putAuto(f.target, raw)
		return s.noteRemarks(f.target, raw, s.auto.reader.Remarks)
	}

	var m member
	m.parse(raw)
	if f == nil || len(f.all) == 0 {
		// A value that no column holds, such as Infinity, is noted too, in case its field gets a column later.
		isValue := m.holders != 0 || (!m.null() && !autotype.IsNaN(raw))
		if adds && isValue {
			s.noteWholeField(Misfit{Cause: NoColumn}, name, raw)
		}
		return m.null(), m.holders == 0
	}

	var converts bool // in the target, which comes last
	for _, i := range f.all {
		switch {
		case s.auto.plans[i] != nil:
			s.putAuto(i, raw)
		case s.rules[i].typ != nil:
			converts = s.putCoerced(i, raw)
		default:
			s.cells[i] = m.coerce(s.columns[i].kind)
			converts = s.cells[i].Valid
		}
	}

	switch c := &s.columns[f.target]; {
	case s.auto.plans[f.target] != nil: // It was read last.
		return s.noteRemarks(f.target, raw, s.auto.reader.Remarks)
	case m.null():
	case c.Undecided && m.holders != 0 && !m.missing():
		return false, false
	case !converts:
		s.noteNull(c, raw)
		return false, true
	}
	return true, true
}

// putPaths fills the cells of the paths into a field, and returns how many values did not convert.
func (s *Shredder) putPaths(f *fieldColumns, raw []byte) (unfit int) {
	for _, i := range f.paths {
		if found := jsonscan.Find(raw, s.columns[i].Field[len(f.name)+1:]); found != nil && !s.putCoerced(i, found) {
			s.noteNull(&s.columns[i], found)
			unfit++
		}
	}
	return unfit
}

// putCoerced converts a JSON value, which may be missing, to a column's type. It returns false if that loses the value.
func (s *Shredder) putCoerced(position int, raw []byte) bool {
	return s.rules[position].read(&s.converter.arena, raw, &s.cells[position])
}
