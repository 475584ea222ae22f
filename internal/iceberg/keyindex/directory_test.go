package keyindex

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestDirectoryYieldsEveryPositionOfAFingerprintNewestFirst(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, rows := range []int{0, 1, 2, 8, 9, 1024, 1025, 100_000} {
		fingerprints := make([]Fingerprint, rows)
		positions := map[Fingerprint][]int64{}
		for i := range fingerprints {
			fingerprints[i] = Fingerprint(random.Uint32())
			if i%3 == 2 {
				fingerprints[i] = fingerprints[random.IntN(i)]
			}
			positions[fingerprints[i]] = slices.Insert(positions[fingerprints[i]], 0, int64(i))
		}
		d := NewDirectory(fingerprints)

		others := 0
		for f, want := range positions {
			all := slices.Collect(d.Candidates(f))
			others += len(all) - len(want)
			got := slices.DeleteFunc(all, func(position int64) bool { return fingerprints[position] != f })
			if !slices.Equal(got, want) {
				t.Fatalf("%d rows: got %v, want %v", rows, got, want)
			}
		}
		if others > rows/1000 {
			t.Errorf("%d rows: %d positions of other fingerprints", rows, others)
		}

		used := int64(4 * (len(d.starts) + len(d.entries)))
		if estimate := DirectoryBytes(int64(rows)); estimate < used || estimate > int64(5*rows+100) {
			t.Errorf("%d rows take %d bytes, and are estimated at %d", rows, used, estimate)
		}
	}
}
