package keyroute

import (
	"hash/crc32"
	"hash/fnv"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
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
	librdkafka := kgo.SaramaHasher(crc32.ChecksumIEEE) // Despite its name, kgo documents it for this use.
	sarama := kgo.SaramaCompatHasher(func(key []byte) uint32 {
		h := fnv.New32a()
		_, _ = h.Write(key) // It never fails.
		return h.Sum32()
	})

	return &hashVotes{partitions: partitions, candidates: []candidate{
		{hash: JavaHash()},
		{hash: librdkafka, evidenceBits: minEvidenceBits},
		{hash: sarama, evidenceBits: minEvidenceBits},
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
