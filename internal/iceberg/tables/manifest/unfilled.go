package manifest

import "github.com/korvet-io/korvet/internal/iceberg/typedcolumns"

// AddUnfilledTo adds the file's Unfilled counts to a sum. korvet must have written the file, under any name.
func (f *File) AddUnfilledTo(sum *[typedcolumns.Reasons]int64) {
	tally := contentsOf(f.Entry).nanCounts
	for reason := range sum {
		sum[reason] += tally[unfilledID+reason]
	}
}

// Unfilled adds up the Unfilled counts of all data files.
func (f *Files) Unfilled() (sum [typedcolumns.Reasons]int64) {
	for file := range f.All() {
		if file.Own() {
			file.AddUnfilledTo(&sum)
		}
	}
	return sum
}
