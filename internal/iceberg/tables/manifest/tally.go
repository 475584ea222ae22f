package manifest

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/schema"
)

// A file's tally is stored among the NaN counts of its manifest entry, under field ids that no column has. It thus
// comes and goes with the file, and readers ignore it as they do the counts of dropped columns. See
// docs/adr/typed-columns.md.
const (
	tallyID      = 2_000_000_000 // the format that the file was written with; a file without it has no tally
	revisionID   = tallyID + 1   // typedcolumns.Revision; version 0.4.0 wrote none
	generationID = tallyID + 2   // of the typedcolumns.Decoding, unless it is 0
	droppedID    = tallyID + 10  // the rows without their raw value, unless there are none
	settledID    = tallyID + 11  // 1 if every other row must keep its value
	unfilledID   = tallyID + 100 // + reason
	missingID    = tallyID + 200 // + idWords × index + word

	// idWords is how many counts hold a schema's id: its number and its GUID, in 32 bits each. Some readers refuse
	// negative counts.
	idWords = 5
)

// The flags of a stored format.
const (
	hasTallyFlag = 1 << iota // A code of 0 stands for a file without a tally.
	rawValuesFlag
	_ // only values with a schema were read
	keySchemaFlag
	debeziumFlag
	flattenedFlag
	allValuesFlag // values were read with their schemas, or else as plain JSON
	defaultsFlag
)

// formatCode returns the stored form of a format.
func formatCode(f typedcolumns.Format) int64 {
	code := int64(hasTallyFlag)
	for _, flag := range formatFlags(&f) {
		if *flag.field {
			code |= flag.bit
		}
	}
	if !f.RawValues {
		code |= allValuesFlag
	}
	return code
}

// Format returns the format that the file was written with, if it has a tally.
func (f *File) Format() (format typedcolumns.Format, known bool) {
	code := f.tally()[tallyID]
	for _, flag := range formatFlags(&format) {
		*flag.field = code&flag.bit != 0
	}

	// Up to version 0.8.0, a format could read only plain JSON, or only schemas. If that has left values without columns,
	// the file lacks fields, as one of raw values does.
	if code&(allValuesFlag|debeziumFlag|flattenedFlag) == 0 && f.Unfilled() != [typedcolumns.Reasons]int64{} {
		format.RawValues = true
	}
	return format, code != 0
}

type formatFlag struct {
	bit   int64
	field *bool
}

func formatFlags(f *typedcolumns.Format) [5]formatFlag {
	return [...]formatFlag{
		{rawValuesFlag, &f.RawValues}, {keySchemaFlag, &f.KeySchema}, {debeziumFlag, &f.Debezium},
		{flattenedFlag, &f.Flattened}, {defaultsFlag, &f.Defaults},
	}
}

func encodeTally(t *typedcolumns.Tally) map[int]int64 {
	counts := map[int]int64{tallyID: formatCode(t.Format), revisionID: typedcolumns.Revision}
	if t.Generation > 0 {
		counts[generationID] = t.Generation
	}
	if t.Dropped > 0 {
		counts[droppedID] = t.Dropped
	}
	if t.Settled {
		counts[settledID] = 1
	}

	for reason, n := range t.Unfilled {
		if n > 0 {
			counts[unfilledID+reason] = n
		}
	}

	for i, id := range t.Missing() {
		first := missingID + idWords*i
		counts[first] = int64(uint32(id.Number))
		for word := 1; word < idWords && id.GUID != uuid.Nil; word++ {
			counts[first+word] = int64(binary.BigEndian.Uint32(id.GUID[4*(word-1):]))
		}
	}

	encodeMisfits(counts, &t.Misfits)
	return counts
}

// tally returns the stored form of the file's tally, which is empty if it has none.
func (f *File) tally() map[int]int64 {
	if f.Entry == nil || !f.Own() {
		return nil
	}
	return contentsOf(f.Entry).nanCounts
}

// Unfilled returns how many of the file's keys and values got no typed columns, by reason. Deleted rows count too.
func (f *File) Unfilled() (counts [typedcolumns.Reasons]int64) {
	if tally := f.tally(); len(tally) > 0 {
		for reason := range counts {
			counts[reason] = tally[unfilledID+reason]
		}
	}
	return counts
}

// MissingSchemas returns ids that the file's records name, and that the registry did not have when it was written.
func (f *File) MissingSchemas() (ids []schema.ID) {
	tally := f.tally()
	for i := range typedcolumns.MaxMissing {
		first := missingID + idWords*i
		number, ok := tally[first]
		if !ok {
			break
		}
		id := schema.ID{Number: int32(number)}
		for word := 1; word < idWords; word++ {
			binary.BigEndian.PutUint32(id.GUID[4*(word-1):], uint32(tally[first+word]))
		}
		ids = append(ids, id)
	}
	return ids
}

// MissingSchemas returns the distinct ids for which records got no typed columns, in the order of the files. Each file
// names only its most frequent ones.
func (f *Files) MissingSchemas() (ids []schema.ID) {
	seen := map[schema.ID]bool{}
	for file := range f.All() {
		more := slices.DeleteFunc(file.MissingSchemas(), func(id schema.ID) bool { return seen[id] })
		for _, id := range more {
			seen[id] = true
		}
		ids = append(ids, more...)
	}
	return ids
}

// Revision returns the typedcolumns.Revision that the file was written with, or 0 if it has no tally.
func (f *File) Revision() int64 { return f.tally()[revisionID] }

// HasOtherFormat reports whether the file's tally names another format than the given one.
func (f *File) HasOtherFormat(format typedcolumns.Format) bool {
	written, known := f.Format()
	return known && formatCode(written) != formatCode(format)
}

// HasTally reports whether the file has a tally that equals t apart from its misfits. If t is nil, it must have none.
func (f *File) HasTally(t *typedcolumns.Tally) bool {
	var wanted map[int]int64
	if t != nil {
		wanted = withoutMisfits(encodeTally(t))
	}
	return maps.Equal(withoutMisfits(f.tally()), wanted)
}

// KeepsAllValues reports whether the file's tally rules out rows whose raw values were dropped.
func (f *File) KeepsAllValues() bool { return f.tally()[tallyID] != 0 && f.tally()[droppedID] == 0 }
