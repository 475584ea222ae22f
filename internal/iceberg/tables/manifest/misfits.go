package manifest

import (
	"maps"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// The misfits are the last part of a file's tally.
const (
	keyFormID    = tallyID + 900 // + index
	lastFieldID  = tallyID + 950
	checkedID    = tallyID + 952  // 1 unless Misfits.IsUnchecked
	misfitID     = tallyID + 1000 // + idsPerColumn × column id + cause
	idsPerColumn = 16
	spelledID    = tallyID + 90_000_000  // + idsPerColumn × column id + index; version 0.8.0 takes it for no column
	marksIndex   = idsPerColumn - 1      // the last of those indexes
	heldID       = tallyID + 100_000_000 // + column id
)

func encodeMisfits(tally map[int]int64, m *typedcolumns.Misfits) {
	for i, form := range m.KeyForms {
		if form != 0 {
			tally[keyFormID+i] = int64(form)
		}
	}

	if m.LastField > 0 {
		tally[lastFieldID] = int64(m.LastField)
	}

	if !m.IsUnchecked {
		tally[checkedID] = 1
	}
	for id, marks := range m.Marks {
		if marks != 0 {
			tally[spelledID+idsPerColumn*id+marksIndex] = int64(marks)
		}
	}

	for kind, n := range m.Counts {
		tally[misfitID+idsPerColumn*kind.Column+int(kind.Cause)] += n
	}

	for id, n := range m.Held {
		if n > 0 {
			tally[heldID+id] = n
		}
	}
	for id, spellings := range m.Spelled {
		for i, n := range spellings {
			if n > 0 {
				tally[spelledID+idsPerColumn*id+i] = n
			}
		}
	}
}

// addMisfits adds the misfits of a stored tally to sum. It skips the causes of later versions.
func addMisfits(sum *typedcolumns.Misfits, tally map[int]int64) {
	for i := range sum.KeyForms {
		sum.AddKeyForm(uint32(tally[keyFormID+i]))
	}

	sum.LastField = max(sum.LastField, int(tally[lastFieldID]))
	sum.IsUnchecked = sum.IsUnchecked || tally[checkedID] == 0

	for id, n := range tally {
		kind, isMisfit := misfitAt(id)
		switch {
		case isMisfit:
			sum.Count(kind, n)
		case id >= heldID:
			sum.CountHeld(id-heldID, n)
		case id >= spelledID && (id-spelledID)%idsPerColumn == marksIndex:
			sum.Mark((id-spelledID)/idsPerColumn, autotype.Marks(n))
		case id >= spelledID:
			var spellings autotype.Spellings
			if i := (id - spelledID) % idsPerColumn; i < len(spellings) {
				spellings[i] = n
			}
			sum.CountSpelled((id-spelledID)/idsPerColumn, spellings)
		}
	}
}

// misfitAt returns the kind of misfit that a stored tally counts under an id, if any.
func misfitAt(id int) (kind typedcolumns.Misfit, ok bool) {
	code := id - misfitID
	kind = typedcolumns.Misfit{Cause: typedcolumns.Cause(code % idsPerColumn), Column: code / idsPerColumn}
	return kind, code >= 0 && id < spelledID && kind.Cause < typedcolumns.Causes
}

// withoutMisfits returns a copy of the rest of a stored tally.
func withoutMisfits(tally map[int]int64) map[int]int64 {
	rest := maps.Clone(tally)
	maps.DeleteFunc(rest, func(id int, _ int64) bool { return id >= keyFormID })
	return rest
}

// Misfits returns what did not fit in the file, including its deleted rows. counted is false for a file of an engine or
// of an earlier version.
func (f *File) Misfits() (m typedcolumns.Misfits, counted bool) {
	addMisfits(&m, f.tally())
	return m, f.Revision() >= typedcolumns.MisfitRevision
}

// AddMisfitsTo adds what did not fit in a file to a sum. korvet must have written the file, under any name.
func (f *File) AddMisfitsTo(sum *typedcolumns.Misfits) {
	addMisfits(sum, contentsOf(f.Entry).nanCounts)
}

// Misfits adds up the misfits of all data files.
func (f *Files) Misfits() (sum typedcolumns.Misfits) {
	for file := range f.All() {
		addMisfits(&sum, file.tally())
	}
	return sum
}
