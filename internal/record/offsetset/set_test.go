package offsetset

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// fromBits returns the set with the offsets whose bits are 1.
func fromBits(bits uint16) (s Set) {
	for offset := range int64(16) {
		if bits&(1<<offset) != 0 {
			s = s.With(Range{offset, offset + 1})
		}
	}
	return s
}

func TestSetsAgreeWithBitmaps(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		a, b := uint16(random.Uint32()), uint16(random.Uint32())
		from, to := random.Int64N(16), random.Int64N(16)
		window := (uint16(1)<<to - 1) &^ (uint16(1)<<from - 1)

		for name, pair := range map[string][2]Set{
			"With":    {fromBits(a).With(fromBits(b)...), fromBits(a | b)},
			"Without": {fromBits(a).Without(fromBits(b)), fromBits(a &^ b)},
			"Within":  {fromBits(a).Within(from, to), fromBits(a & window)},
		} {
			if !slices.Equal(pair[0], pair[1]) {
				t.Fatalf("%s of %b, %b, [%d, %d) gives %v, want %v", name, a, b, from, to, pair[0], pair[1])
			}
		}
	}
}

func TestAMessageNamesTheLastOffsetOfEachRange(t *testing.T) {
	if got := Between(5, 9).With(Range{20, 21}, Range{0, 5}).String(); got != "0 to 8, 20 to 20" {
		t.Error(got)
	}
}
