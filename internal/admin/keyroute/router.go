// Package keyroute sends the records of a compacted topic to the partitions that already have their keys. Compaction
// works within a partition, and Kafka's clients hash keys differently. So a record that is placed by one client's hash
// may neither replace nor delete the record of another client.
package keyroute

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

// Options describe a compacted topic, and limit the search for its keys.
type Options struct {
	Topic      string
	Partitions int
	Timeout    time.Duration
	OnlyKey    []byte                  // if not nil, no other key will be routed, which saves memory
	Warn       func(kind, text string) // may be called for every record, with few kinds
}

// Router knows where a topic's keys were when it was made. It is not safe for concurrent use.
type Router struct {
	Options
	keys   *index
	hashes *hashVotes
}

// New reads the topic's keys. If it cannot read all of them, it warns, and routes by those that it has seen.
func New(ctx context.Context, client *kgo.Client, o Options) *Router {
	router := newRouter(o)
	if err := router.scan(ctx, client); err != nil && ctx.Err() == nil {
		o.Warn("unread keys", fmt.Sprintf("the search for the keys' partitions failed: %v. For consumers and the copied "+
			"table, a record does not replace or delete its key in another partition, so name the partition if you "+
			"know it", err))
	}
	return router
}

func newRouter(o Options) *Router {
	return &Router{Options: o, keys: newIndex(), hashes: newHashVotes(o.Partitions)}
}

// Route sets the partition of a record with a key, or leaves the choice to messages.Partitioner. For a tombstone, it
// returns a copy for each further partition that has the key, which the caller must send too.
//
// A record keeps a partition that it names, unless it also names another topic, whose partition that is.
func (t *Router) Route(r *kgo.Record) (copies []*kgo.Record) {
	found := t.keys.partitions(r.Key)
	switch {
	case r.Partition != messages.AnyPartition && !IsReplayed(r, t.Topic):
		t.warnOfOthers(r, found)
		return nil
	case len(found) == 0:
		t.routeNewKey(r)
		return nil
	}

	r.Partition = found[len(found)-1]
	if r.Value != nil {
		// The older records get no tombstones: a consumer that reads one after this record would drop the key.
		t.warnOfOthers(r, found)
		return nil
	}

	for _, partition := range found[:len(found)-1] {
		tombstone := *r
		tombstone.Topic = t.Topic
		tombstone.Partition = partition
		copies = append(copies, &tombstone)
		t.keys.remove(r.Key, partition)
	}
	return copies
}

// IsReplayed reports whether a record names another topic than the one that it goes to.
func IsReplayed(r *kgo.Record, topic string) bool { return r.Topic != "" && r.Topic != topic }

// routeNewKey chooses the partition in which the topic's other producers would update the key.
func (t *Router) routeNewKey(r *kgo.Record) {
	if int(r.Partition) >= t.Partitions { // It is replayed from a topic with more partitions.
		r.Partition = messages.AnyPartition
	}
	if t.hashes.keys == 0 { // A copy into an empty topic keeps the partitions of its source.
		return
	}

	hash := t.hashes.winner()
	if hash != nil {
		r.Partition = int32(hash(r.Key, t.Partitions))
	} else if r.Value != nil {
		t.Warn("unknown partitioner", fmt.Sprintf("the key %.60q is new, and the topic's keys do not show which "+
			"partitioner its producers use, so they may write it to another partition", r.Key))
	}
}

func (t *Router) warnOfOthers(r *kgo.Record, found []int32) {
	other := slices.IndexFunc(found, func(p int32) bool { return p != r.Partition })
	if other >= 0 {
		t.Warn("split key", fmt.Sprintf("the key %.60q goes to partition %d, and keeps its record in partition %d; "+
			"if the topic has a table, 'korvet tables verify' finds such keys", r.Key, r.Partition, found[other]))
	}
}
