// Package testseed gives tests the seed of their random choices. It is fixed, so that a run of CI can be repeated.
// `make test-long` and `make soak` draw a new one, print it and pass it in KORVET_TEST_SEED.
package testseed

import (
	"fmt"
	"iter"
	"os"
	"strconv"
)

const variable = "KORVET_TEST_SEED"

// Given reports whether KORVET_TEST_SEED is set.
func Given() bool { return os.Getenv(variable) != "" }

// First returns KORVET_TEST_SEED, or 0 if it is not set. It panics if the value is not a number.
func First() uint64 {
	if !Given() {
		return 0
	}
	seed, err := strconv.ParseUint(os.Getenv(variable), 10, 64)
	if err != nil {
		panic(fmt.Errorf("read %s: %w", variable, err))
	}
	return seed
}

// Range yields n consecutive seeds, beginning with First.
func Range(n int) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		first := First()
		for i := range uint64(n) {
			if !yield(first + i) {
				return
			}
		}
	}
}
