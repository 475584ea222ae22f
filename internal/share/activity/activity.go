// Package activity carries two counts that Kafka's protocol lacks from a broker to korvet's tools. They travel in a
// tagged field of DescribeShareGroupOffsets, which other brokers ignore and other clients never get.
package activity

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tag lies far above those that Kafka assigns, which count from 0.
const tag = 10_000

// Counts is a share group's activity in one partition.
type Counts struct {
	InFlight     int64 // records that members have acquired
	Redeliveries int64 // since the start offset was set
}

// Request marks the tags of a request, so that each partition of the response gets its Counts.
func Request(tags *kmsg.Tags) { tags.Set(tag, nil) }

// Requested reports whether Request has marked the tags.
func Requested(tags *kmsg.Tags) (found bool) {
	tags.Each(func(key uint32, _ []byte) { found = found || key == tag })
	return found
}

// Attach adds the counts to the tags of a partition.
func (c Counts) Attach(tags *kmsg.Tags) {
	value, _ := binary.Append(nil, binary.BigEndian, c) // its size is fixed
	tags.Set(tag, value)
}

// From returns the counts in the tags of a partition, if there are any.
func From(tags *kmsg.Tags) (c Counts, ok bool) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			_, err := binary.Decode(value, binary.BigEndian, &c)
			ok = err == nil
		}
	})
	return c, ok
}
