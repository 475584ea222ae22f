package keyroute

import (
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/record/keyhash"
)

const (
	// minShare of a topic's keys must be where a hash puts them. Some may have been placed by hand.
	minShare = 0.9
	// minEvidenceBits keeps a few keys from fitting a hash by chance. It is 12 keys in 2 partitions, or 4 in 8.
	minEvidenceBits = 12
)

// hashVotes finds out which client's default partitioner has placed a topic's keys.
type hashVotes struct {
	partitions int
	keys       int
	candidates []candidate
}

type candidate struct {
	hash         kgo.PartitionerHasher
	evidenceBits float64 // that it needs to win
	matches      int
}

func newHashVotes(partitions int) *hashVotes {
	return &hashVotes{partitions: partitions, candidates: []candidate{
		{hash: keyhash.Java},
		{hash: keyhash.Librdkafka, evidenceBits: minEvidenceBits},
		{hash: keyhash.Sarama, evidenceBits: minEvidenceBits},
	}}
}

func (v *hashVotes) add(key []byte, partition int32) {
	v.keys++
	for i, c := range v.candidates {
		if c.hash(key, v.partitions) == int(partition) {
			v.candidates[i].matches++
		}
	}
}

// winner returns nil if no hash explains the keys.
func (v *hashVotes) winner() kgo.PartitionerHasher {
	bitsPerKey := math.Log2(float64(v.partitions))
	for _, c := range v.candidates {
		matches := float64(c.matches)
		if matches >= minShare*float64(v.keys) && matches*bitsPerKey >= c.evidenceBits {
			return c.hash
		}
	}
	return nil
}
