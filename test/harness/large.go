package harness

import (
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kgo"
)

// LargeJob returns a job with two partitions. Every third record has size random bytes, and the others are small.
func LargeJob(seeds []string, topic string, size int) *Job {
	return &Job{
		Seeds: seeds, Topic: topic, Partitions: 2,
		Key: func(i int) []byte { return []byte{byte(i)} },
		Value: func(i int) []byte {
			value := make([]byte, []int{size, 10, 10}[i%3])
			_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(value) // It never fails.
			return value
		},
		Options: []kgo.Opt{kgo.ProducerBatchMaxBytes(int32(size + 1<<20)), kgo.MaxBufferedBytes(2 * size)},
	}
}
