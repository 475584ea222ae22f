package topiccopy

import "github.com/twmb/franz-go/pkg/kgo"

// placer chooses a record's target partition. It is not safe for concurrent use.
type placer struct {
	same  bool
	count int
	keys  kgo.TopicPartitioner
}

// newPlacer returns a placer for the given partition counts.
func newPlacer(source, target int) *placer {
	return &placer{same: source == target, count: target, keys: kgo.StickyKeyPartitioner(nil).ForTopic("")}
}

// place keeps a record's partition if the partition counts are equal. Otherwise it hashes the key as Kafka's clients do
// (murmur2), so that a key's records stay in order and producers continue in the same partition. Records without a key
// are spread by their source partition and offset.
func (p *placer) place(r *kgo.Record) int32 {
	switch {
	case p.same:
		return r.Partition
	case r.Key != nil:
		return int32(p.keys.Partition(r, p.count))
	default:
		return int32((uint64(r.Partition) + uint64(r.Offset)) % uint64(p.count))
	}
}
