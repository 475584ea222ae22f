package keyindex

import (
	"fmt"
	"slices"
	"testing"
)

func TestEachKeyIsInOneShareWithItsHighestOffset(t *testing.T) {
	var got []int64
	for last := range Shares(3 * keysPerShare) {
		last.Put(nil, 99)
		for offset := int64(14); offset >= 0; offset-- {
			last.Put(fmt.Append(nil, offset%5), offset)
		}
		got = slices.AppendSeq(got, last.All)
	}

	slices.Sort(got)
	if want := []int64{10, 11, 12, 13, 14}; !slices.Equal(got, want) {
		t.Errorf("offsets %v, want %v", got, want)
	}
}
