package tablecheck

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

// A table gives a field the type of nearly all its values. The model therefore chooses its first columns from many
// records at once, and says only at the end of an input what becomes of the odd values.

// oddValues is the state for that. The zero value is ready.
type oddValues struct {
	waiting      []input // the first records, until there are enough to learn from
	waitingBytes int

	tally  typedcolumns.Tally     // of the current columns, whose ids change when they are widened
	counts map[string]*fieldCount // of earlier columns too, by the field's path
}

// fieldCount describes the values of a column or a nested field.
type fieldCount struct {
	held    int64
	spelled autotype.Spellings
	misfits map[typedcolumns.Cause]int64

	example  *Conflict // the first odd value of the current input
	reported int64     // the odd values of earlier inputs
}

func (o *oddValues) countOf(path string) *fieldCount {
	if o.counts == nil {
		o.counts = map[string]*fieldCount{}
	}
	if o.counts[path] == nil {
		o.counts[path] = &fieldCount{misfits: map[typedcolumns.Cause]int64{}}
	}
	return o.counts[path]
}

// wait keeps a record, and reports whether there are enough.
func (o *oddValues) wait(in input) bool {
	o.waiting = append(o.waiting, in)
	o.waitingBytes += len(in.record.Value)
	return len(o.waiting) >= sampleRecords || o.waitingBytes >= sampleBytes
}

// addWaiting learns from the waiting records together, and then adds each.
func (t *Table) addWaiting(ctx context.Context) (conflicts []Conflict, _ error) {
	for _, in := range t.learnWaiting(ctx) {
		found, err := t.add(ctx, in)
		conflicts = append(conflicts, found...)
		if err != nil {
			return conflicts, err
		}
	}
	return conflicts, nil
}

// learnWaiting changes the columns to hold the waiting records, and returns those.
func (t *Table) learnWaiting(ctx context.Context) []input {
	waiting := t.odd.waiting
	t.odd.waiting = nil
	t.odd.waitingBytes = 0

	var records []*record.Record
	for i := range waiting {
		records = append(records, &waiting[i].record)
	}
	t.shredder.Learn(ctx, t.schemas, slices.Values(records))
	if t.shredder.Stale() {
		t.refresh()
	}
	return waiting
}

// visitFields calls visit for each column whose type is inferred, and its nested fields.
func (t *Table) visitFields(visit func(c *typedcolumns.Column, f *datafile.Column, path string)) {
	for i := range t.columns {
		if c := &t.columns[i]; c.Auto() {
			c.Visit(func(f *datafile.Column, path string) { visit(c, f, c.Field+path) })
		}
	}
}

// countValues counts the last record, and keeps the first odd value of each field.
func (t *Table) countValues(line int) {
	t.shredder.Count(&t.odd.tally)

	for _, m := range t.shredder.Misfits() {
		if m.Cause != typedcolumns.Odd || t.odd.tally.Misfits.Counts[m.Misfit] > int64(len(t.shredder.Misfits())) {
			continue // An earlier record has had one too.
		}
		t.visitFields(func(_ *typedcolumns.Column, f *datafile.Column, path string) {
			if f.ID == m.Column && t.odd.countOf(path).example == nil {
				t.odd.countOf(path).example = &Conflict{Line: line, Field: path, Value: fmt.Sprintf("%.60s", m.JSON)}
			}
		})
	}
}

// saveCounts moves the tally to the fields' paths, which outlast their columns.
func (t *Table) saveCounts() {
	tallied := &t.odd.tally.Misfits
	byID := map[int]*fieldCount{}
	t.visitFields(func(_ *typedcolumns.Column, f *datafile.Column, path string) {
		byID[f.ID] = t.odd.countOf(path)
		byID[f.ID].held += tallied.CountsOf(f.ID).Held
		byID[f.ID].spelled.Add(tallied.SpelledIn(f.ID))
	})

	for kind, n := range tallied.Counts {
		if count := byID[kind.Column]; count != nil {
			count.misfits[kind.Cause] += n
		}
	}
	t.odd.tally = typedcolumns.Tally{}
}

// countsByID returns the saved counts for the current columns. It assumes that each of the topic's earlier records has a
// value in each existing column, so that a field becomes text only if that is nearly certain.
func (t *Table) countsByID() *typedcolumns.Misfits {
	all := &typedcolumns.Misfits{}
	t.visitFields(func(c *typedcolumns.Column, f *datafile.Column, path string) {
		count := t.odd.countOf(path)
		all.CountHeld(f.ID, count.held)
		all.CountSpelled(f.ID, count.spelled)
		if slices.Contains(t.existing, c.Name) {
			all.CountHeld(f.ID, t.topic.Records)
		}
		for cause, n := range count.misfits {
			all.Count(typedcolumns.Misfit{Cause: cause, Column: f.ID}, n)
		}
	})
	return all
}

// review lets the counts decide the types, as the table will, and returns a conflict for each field with new odd values.
func (t *Table) review() []Conflict {
	t.saveCounts()
	conflicts := t.takeOddValues()
	if t.set.Review(t.countsByID()) {
		t.refresh()
	}

	counts := t.countsByID()
	t.visitFields(func(c *typedcolumns.Column, f *datafile.Column, path string) {
		if f.Kind != datafile.String {
			return
		}

		isExisting := slices.Contains(t.existing, c.Name)
		switch i := slices.IndexFunc(conflicts, func(c Conflict) bool { return c.Field == path }); {
		case i >= 0 && isExisting:
			conflicts[i].Effect = RetypesExisting
		case i >= 0:
			conflicts[i].Effect = RetypesNew
		case !isExisting:
			t.warnOfMixedText(path, counts.CountsOf(f.ID))
		}
	})
	return conflicts
}

func (t *Table) takeOddValues() (conflicts []Conflict) {
	t.visitFields(func(_ *typedcolumns.Column, f *datafile.Column, path string) {
		count := t.odd.countOf(path)
		if count.example == nil {
			return
		}

		conflict := *count.example
		conflict.Effect = IsOdd
		conflict.Type = typedcolumns.TypeName(typedcolumns.Column{Column: *f}.Type())
		conflict.Others = count.misfits[typedcolumns.Odd] - count.reported - 1
		conflicts = append(conflicts, conflict)

		count.example = nil
		count.reported = count.misfits[typedcolumns.Odd]
	})
	return conflicts
}

var familyNames = [autotype.Families]string{
	autotype.Booleans: "booleans", autotype.Numbers: "numbers", autotype.LocalTimes: "dates or times without a zone",
	autotype.ZonedTimes: "times with a zone", autotype.Objects: "objects", autotype.Arrays: "arrays",
}

// warnOfMixedText warns of a text field in which at least half of the values have another type.
func (t *Table) warnOfMixedText(path string, counts autotype.Counts) {
	family := counts.Main()
	typed := counts.AsText[family]
	if typed > 0 && 2*typed >= counts.Held && typed < counts.Held {
		t.warn("text "+path, fmt.Sprintf("column %.60q is text, because only %d of its %d values are %s",
			path, typed, counts.Held, familyNames[family]))
	}
}
