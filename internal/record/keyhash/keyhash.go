// Package keyhash has the default partitioners of Kafka's clients. Each returns the partition of a key among a number
// of partitions.
package keyhash

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
	"math"
)

// Java is the partitioner of Kafka's own client and of korvet's producers. librdkafka calls it murmur2_random.
func Java(key []byte, partitions int) int { return int(murmur2(key)&math.MaxInt32) % partitions }

// Librdkafka is the partitioner that librdkafka calls consistent_random.
func Librdkafka(key []byte, partitions int) int {
	return int(crc32.ChecksumIEEE(key) % uint32(partitions))
}

// Sarama is the hash partitioner of that client.
func Sarama(key []byte, partitions int) int {
	hash := fnv.New32a()
	_, _ = hash.Write(key) // It never fails.

	partition := int(int32(hash.Sum32())) % partitions
	return max(partition, -partition)
}

// murmur2 follows org.apache.kafka.common.utils.Utils.
func murmur2(data []byte) uint32 {
	const seed, multiplier = 0x9747b28c, 0x5bd1e995

	hash := seed ^ uint32(len(data))
	for ; len(data) >= 4; data = data[4:] {
		word := binary.LittleEndian.Uint32(data) * multiplier
		word ^= word >> 24
		hash = hash*multiplier ^ word*multiplier
	}

	if len(data) > 0 {
		for i, b := range data {
			hash ^= uint32(b) << (8 * i)
		}
		hash *= multiplier
	}

	hash ^= hash >> 13
	hash *= multiplier
	return hash ^ hash>>15
}
