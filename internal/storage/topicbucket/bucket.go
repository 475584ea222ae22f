// Package topicbucket divides topics into the buckets that storage workers lease. Every process and every release must
// compute the same bucket for a topic, or two workers would each believe that the topic is theirs.
package topicbucket

import "hash/crc32"

// Count is the number of buckets.
const Count = 64

// Of returns the bucket of a topic, from 0 to Count-1.
func Of(topic string) int { return int(crc32.ChecksumIEEE([]byte(topic)) % Count) }
