package typedcolumns

import (
	"cmp"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
)

// Reason says why a key or a value got no columns. Tables store its number.
type Reason uint8

// The reasons.
const (
	filled        Reason = iota
	NotJSON              // the value is not a JSON object
	UnreadSchema         // only in files that await their conversion: the value names a schema, which was not read
	NoSchema             // likewise: the value names no schema, and was not read as JSON
	UnknownSchema        // the registry does not have the value's schema
	Mismatch             // the value does not match its schema, or exceeds a limit
	NotChange            // the value is not a change event
	NoRow                // the change event lacks the row that its operation calls for
	KeyNoSchema
	KeyUnknownSchema
	KeyMismatch
	NoVersion // no version of the subject that the topic names reads the value
	Ambiguous // its versions read the value in different ways
	KeyNoVersion
	KeyAmbiguous
	Reasons // one more than the highest reason
)

const (
	// MaxMissing bounds the result of Tally.Missing.
	MaxMissing = 16
	// maxCounted bounds the ids that a Tally counts. Bytes that only look like an id give a new one with each record.
	maxCounted = 1024
)

// The revision rises when records come to give other cells, so that the files concerned are filled again. Tables store
// it.
const (
	// SchemaRevision is the last one that changed the cells of records with schemas.
	SchemaRevision = 1
	// AdaptingRevision is the first one whose columns adapt to records even if the format omits them.
	AdaptingRevision = 2
	// MisfitRevision is the first one that counts Misfits. It changed no cells.
	MisfitRevision = 3
	// EntriesRevision is the first one whose files have every field below their columns' lists and maps, and that
	// stores Misfits.LastField. It changed no cells.
	EntriesRevision = 4
	// ExactRevision is the first one that converts quoted values, counts Misfits.Spelled, keeps the
	// values that do not fit in MisfitsColumn, and has null for Debezium's placeholder. See also Column.ConvertsMore.
	ExactRevision = 5
	// Revision is that of new files.
	Revision = ExactRevision
)

// Tally counts what the typed columns of one data file lack.
type Tally struct {
	Format     Format         // with which the records were read
	Unfilled   [Reasons]int64 // keys and values without columns
	Deletes    int64          // Debezium's delete events
	Generation int64          // of the Decoding with which the records were read
	Misfits    Misfits
	Dropped    int64 // rows without their raw value
	Settled    bool  // every other row must keep its value
	missing    map[schema.ID]int64
}

// countMissing counts a record whose schema the registry does not have. If maxCounted ids are counted already, a new id
// lowers every count by one, and those that reach zero are forgotten. Frequent ids therefore stay.
func (t *Tally) countMissing(id schema.ID) {
	if t.missing == nil {
		t.missing = map[schema.ID]int64{}
	}
	if _, counted := t.missing[id]; !counted && len(t.missing) == maxCounted {
		for other := range t.missing {
			t.missing[other]--
		}
		maps.DeleteFunc(t.missing, func(_ schema.ID, count int64) bool { return count == 0 })
	}
	if len(t.missing) < maxCounted || t.missing[id] > 0 {
		t.missing[id]++
	}
}

// Missing returns the most frequent ids that the registry did not have.
func (t *Tally) Missing() []schema.ID {
	ids := slices.SortedFunc(maps.Keys(t.missing), func(a, b schema.ID) int {
		return cmp.Or(cmp.Compare(t.missing[b], t.missing[a]), cmp.Compare(a.String(), b.String()))
	})
	return ids[:min(len(ids), MaxMissing)]
}

// Count adds the record of the last Split to a tally.
func (s *Shredder) Count(t *Tally) {
	t.Format = s.format
	t.Generation = s.reader.decoding.Generation
	for source, reason := range s.reasons {
		if reason == filled {
			continue
		}
		t.Unfilled[reason]++

		outcome := s.reader.parts[source].outcome
		mayBePrefixed := (reason == NoVersion || reason == KeyNoVersion) && outcome.Named
		if reason == UnknownSchema || reason == KeyUnknownSchema || mayBePrefixed {
			t.countMissing(outcome.ID)
		}
	}
	if s.reader.deletesRow() {
		t.Deletes++
	}

	t.Misfits.AddKeyForm(s.keyForm)
	for _, m := range s.misfits {
		t.Misfits.Count(m.Misfit, 1)
		if m.Cause.IsLeftover() || m.Cause == Placeholder {
			t.Misfits.LastField = max(s.lastID, datafile.HeaderValueID)
		}
	}
	for _, mark := range s.auto.reader.Marks {
		t.Misfits.Mark(mark.Field, mark.Marks)
	}
	s.countHeld(&t.Misfits)
}

// whyUnfilled explains a part that has filled no column although the format wants columns for it.
func (s *Shredder) whyUnfilled(source Source, p *part) Reason {
	hasSubject := s.reader.decoding.versionsOf(source).Name != ""
	switch o := p.outcome; {
	case source == Key && o.Ambiguous:
		return KeyAmbiguous
	case source == Key && hasSubject && !o.Known:
		return KeyNoVersion
	case source == Key && !o.Named:
		return KeyNoSchema
	case source == Key && !o.Known:
		return KeyUnknownSchema
	case source == Key:
		return KeyMismatch
	case s.reader.parts[Operation].Type != nil && source == Row:
		return NoRow
	case o.Ambiguous:
		return Ambiguous
	case hasSubject && !o.Known:
		return NoVersion
	case o.Named && !o.Known:
		return UnknownSchema
	case o.Named && s.reader.parts[Value].Type == nil:
		return Mismatch
	case source == Row:
		return NotChange
	case o.Named:
		return Mismatch
	}
	return NotJSON
}
