package peers

import "time"

// lagLimit is how far a healthy follower may be behind the primary.
const lagLimit = 2 * time.Second

// offsetHistory holds a primary's latest replication offsets, the oldest first.
type offsetHistory []timedOffset

type timedOffset struct {
	offset int64
	at     time.Time
}

// add takes in a reading. It returns the newest offset that is at least lagLimit old, or 0.
func (h *offsetHistory) add(offset int64, now time.Time) int64 {
	isOld := func(o timedOffset) bool { return now.Sub(o.at) >= lagLimit }
	list := append(*h, timedOffset{offset, now})
	for len(list) > 1 && isOld(list[1]) {
		list = list[1:]
	}
	*h = list

	if !isOld(list[0]) {
		return 0
	}
	return list[0].offset
}
