package tables

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

// A conversion outdates every file, so that all are counted. A file that lacks a column would then make queries of that
// column wait, although the file has no values for it. The table therefore notes which columns were complete.

// ConversionProperty holds a conversionNote.
const ConversionProperty = "korvet.converted"

// conversionNote holds until the table's files are outdated for another reason, which changes one of the two numbers.
type conversionNote struct {
	UntypedUntil int64 `json:"untypedUntil"`
	Generation   int64 `json:"generation"`
	Complete     []int `json:"complete"` // column ids
}

// ConversionNote returns the value of ConversionProperty for the commit that converts a state, and gives it a decoding.
func ConversionNote(files *manifest.Files, s *State, decoding typedcolumns.Decoding) string {
	note := conversionNote{UntypedUntil: s.Metadata().LastSequenceNumber(), Generation: decoding.Generation}
	_, incomplete := LacksValues(files, s, typedcolumns.Format{RawValues: true})
	for _, c := range s.SettledColumns() {
		if !incomplete[c.ID] {
			note.Complete = append(note.Complete, c.ID)
		}
	}

	text, _ := json.Marshal(note) // This type always encodes.
	return string(text)
}

// completeAtConversion returns the ids of the columns that have all their values although the files await a backfill.
func (s *State) completeAtConversion() []int {
	var note conversionNote
	err := json.Unmarshal([]byte(s.Property(ConversionProperty)), &note)
	if err != nil || note.UntypedUntil != s.UntypedUntil().All || note.Generation != s.Decoding.Generation {
		return nil
	}
	return note.Complete
}

// SampleRecords returns the keys and values of the first rows in a few files, in about maxBytes of memory.
func (t *Table) SampleRecords(ctx context.Context, files *manifest.Files, maxBytes int) (records []record.Record, _ error) {
	const (
		maxFiles       = 8
		recordOverhead = 128
	)

	all := slices.Collect(files.Sample())
	count := min(len(all), maxFiles)
	for i := range count {
		rows := t.Scanner.Rows(ctx, []manifest.File{*all[i*len(all)/count]}, nil, nil)
		for left := maxBytes / count; left > 0; rows.Take() {
			row, _ := rows.Peek() // Err has the failure.
			if row == nil {
				break
			}
			records = append(records, record.Record{Key: bytes.Clone(row.Key), Value: bytes.Clone(row.Value)})
			left -= len(row.Key) + len(row.Value) + recordOverhead
		}

		rows.Stop()
		if err := rows.Err(); err != nil {
			return nil, err
		}
	}
	return records, nil
}
