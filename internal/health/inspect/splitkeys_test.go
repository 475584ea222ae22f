package inspect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestSplitKeysAreCountedOnceInAnyNumberOfPasses(t *testing.T) {
	eachKey := func(do keyFunc) error {
		for _, partition := range []int32{4, 0, 2} {
			for i := range 100 {
				do(partition, fmt.Appendf(nil, "split %d", i))
				do(partition, fmt.Appendf(nil, "only %d in %d", i, partition))
			}
		}
		return nil
	}

	for _, perPass := range []int64{7, keysPerPass} {
		found, err := findSplitKeys(eachKey, 600, perPass)
		if err != nil || found.Keys != 100 || len(found.Examples) != maxSplitExamples {
			t.Fatalf("%d keys per pass: %+v, %v", perPass, found, err)
		}
		for _, example := range found.Examples {
			if !strings.HasPrefix(example.Key.Text, "split") || !slices.Equal(example.Partitions, []int32{0, 2, 4}) {
				t.Errorf("the example %v is in %v", example.Key, example.Partitions)
			}
		}
	}
}
