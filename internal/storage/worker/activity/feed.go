package activity

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"time"
)

const (
	// silentAfter is how long a broker may send no report before its partitions must be polled.
	silentAfter = 3 * period
	// pollTimeout bounds a poll, and pollBackoff is the pause after a failed one: other shards may be working.
	pollTimeout = time.Second
	pollBackoff = 10 * time.Second
	pageReports = 64
)

// Feed reads the reports of all brokers for one worker. It is not safe for concurrent use.
type Feed struct {
	// Requests receives the requests for copies. It may be nil.
	Requests *CopyRequests

	redis   Redis
	key     string
	brokers func(context.Context) []string

	cursor     string // id of the last report read
	retryAt    time.Time
	lastReport map[string]time.Time // by broker
	live       []string             // at the last poll
}

// NewFeed returns a feed. brokers lists the live brokers by the names that their reporters use.
func NewFeed(redis Redis, namespace string, brokers func(context.Context) []string) *Feed {
	return &Feed{redis: redis, key: key(namespace), brokers: brokers, lastReport: map[string]time.Time{}}
}

// Poll returns the partitions reported since the last call. If complete is false, any partition may have changed:
// reports were lost or cannot be read, a broker has ended, or one sends none.
func (f *Feed) Poll(ctx context.Context) (active []ID, complete bool) {
	if time.Now().Before(f.retryAt) {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	complete = true
	for more := true; more; {
		reports, err := f.redis.Activity(ctx, f.key, f.cursor, pageReports)
		if err != nil {
			f.retryAt = time.Now().Add(pollBackoff)
			return active, false
		}
		more = len(reports) == pageReports
		switch {
		case f.cursor == "":
			complete = complete && !more // a long stream may have been trimmed
		case len(reports) > 0 && reports[0].ID == f.cursor:
			reports = reports[1:]
		default: // it was trimmed, or lost in a failover
			f.cursor = ""
			complete = false
		}
		for _, r := range reports {
			f.cursor = r.ID
			f.lastReport[r.Broker] = time.Now()
			for b := []byte(r.Partitions); len(b) >= idBytes; b = b[idBytes:] {
				id := ID(binary.BigEndian.Uint64(b))
				active = append(active, id)
				if r.Broker == copyRequester && f.Requests != nil {
					f.Requests.add(id)
				}
			}
		}
	}
	return active, f.allReport(f.brokers(ctx)) && complete
}

// allReport reports whether every live broker sends reports. A broker that stopped since the last poll may have had an
// unsent report, so that also yields false.
func (f *Feed) allReport(live []string) bool {
	maps.DeleteFunc(f.lastReport, func(_ string, at time.Time) bool { return time.Since(at) > silentAfter })
	ended := slices.ContainsFunc(f.live, func(b string) bool { return !slices.Contains(live, b) })
	f.live = live
	return !ended && !slices.ContainsFunc(live, func(b string) bool { return f.lastReport[b].IsZero() })
}
