package datafile

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/test/testseed"
)

// The values share prefixes of every length around those of a head and of a bound, and may end in zeros.
func TestBoundsAreThoseOfTheLeastAndTheGreatestValue(t *testing.T) {
	letters := []string{"\x00", "a", "b", "é"}
	for seed := range testseed.Range(5000) {
		random := rand.New(rand.NewPCG(seed, 0))
		text := func(most int) (b []byte) {
			for range random.IntN(most + 1) {
				b = append(b, letters[random.IntN(len(letters))]...)
			}
			return b
		}
		kind := []Kind{String, Binary}[random.IntN(2)]
		prefix := text(random.IntN(KeyBoundLength))

		var got Bounds
		var all [][]byte
		for range 8 {
			value := slices.Concat(prefix, text(4))
			got.addBytes(kind, value)
			all = append(all, value)
		}

		least, most := slices.MinFunc(all, bytes.Compare), slices.MaxFunc(all, bytes.Compare)
		rightLeast := bytes.Equal(got.Least.Bytes, least[:shortLength(kind, least)])
		rightMost := bytes.Equal(got.Most.Bytes, most[:shortLength(kind, most)])
		if !rightLeast || !rightMost || got.cut != (shortLength(kind, most) < len(most)) {
			t.Fatalf("seed %d: %q has the bounds %q and %q, cut: %v", seed, all, got.Least.Bytes, got.Most.Bytes, got.cut)
		}
	}
}
