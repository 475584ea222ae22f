package keyhash

import (
	"hash/crc32"
	"hash/fnv"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestThePartitionersAgreeWithThoseOfFranzGo(t *testing.T) {
	java := kgo.StickyKeyPartitioner(nil).ForTopic("")
	librdkafka := kgo.SaramaHasher(crc32.ChecksumIEEE) // Despite its name, kgo documents it for this use.
	sarama := kgo.SaramaCompatHasher(func(key []byte) uint32 {
		hash := fnv.New32a()
		_, _ = hash.Write(key)
		return hash.Sum32()
	})

	random := rand.NewChaCha8([32]byte{})
	for i := range 5000 {
		key := make([]byte, i%23)
		_, _ = random.Read(key)
		n := 1 + i%97

		got := [3]int{Java(key, n), Librdkafka(key, n), Sarama(key, n)}
		want := [3]int{java.Partition(&kgo.Record{Key: key}, n), librdkafka(key, n), sarama(key, n)}
		if got != want {
			t.Fatalf("key %x among %d partitions: got %v, want %v", key, n, got, want)
		}
	}
}
