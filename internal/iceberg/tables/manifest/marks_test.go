package manifest

import (
	"maps"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

func TestOneFileOfAnEarlierVersionLeavesAllUnchecked(t *testing.T) {
	var written typedcolumns.Tally
	written.Misfits.Mark(12, autotype.Altered|autotype.HasNull)
	current := encodeTally(&written)
	earlier := maps.Clone(current)
	delete(earlier, checkedID)

	var sum typedcolumns.Misfits
	addMisfits(&sum, current)
	if sum.IsUnchecked || sum.MarksOf(12) != autotype.Altered|autotype.HasNull || len(sum.Counts)+len(sum.Spelled) > 0 {
		t.Errorf("a new file: %+v", sum)
	}

	// A join stores the sum of its files, and an engine's file has no tally.
	for name, tally := range map[string]map[int]int64{"an earlier version": earlier, "an engine": nil} {
		var joined typedcolumns.Tally
		addMisfits(&joined.Misfits, tally)
		addMisfits(&joined.Misfits, current)

		var read typedcolumns.Misfits
		addMisfits(&read, encodeTally(&joined))
		if !read.IsUnchecked {
			t.Errorf("a file of %s counts as checked after a join", name)
		}
	}
}
