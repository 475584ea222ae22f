package loader

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/keyroute"
	"github.com/korvet-io/korvet/internal/admin/messages"
)

var errNoPartition = errors.New("there is no such partition; --partition -1 chooses one by the key")

// recordRules are what a topic requires of every record. A zero field requires nothing.
type recordRules struct {
	limit      int // max.message.bytes
	partitions int
	needsKeys  bool
	routesKeys bool // a replayed record gets its partition from its key

	now               time.Time
	beforeMs, afterMs int64 // how far a record's own timestamp may be from now
}

func (d destination) rules(now time.Time) recordRules {
	rules := recordRules{limit: d.limit(), needsKeys: d.isCompacted(), now: now}
	if d["message.timestamp.type"] == "CreateTime" {
		rules.beforeMs, _ = strconv.ParseInt(d["message.timestamp.before.max.ms"], 10, 64)
		rules.afterMs, _ = strconv.ParseInt(d["message.timestamp.after.max.ms"], 10, 64)
	}
	return rules
}

func (rules recordRules) check(topic string, r *kgo.Record) error {
	keepsPartition := !rules.routesKeys || !keyroute.IsReplayed(r, topic)
	switch {
	case rules.limit > 0 && messages.BatchBytes(r) > rules.limit:
		return kafkaadmin.TopicError("produce to", topic, kerr.MessageTooLarge, fmt.Sprintf(
			"the record has %d bytes, or %d with its batch, and the limit is %d",
			messages.Size(r), messages.BatchBytes(r), rules.limit))
	case rules.needsKeys && r.Key == nil:
		return errors.New("a compacted topic needs keys, from --key, --key-field or --key-separator")
	case keepsPartition && rules.partitions > 0 && int(r.Partition) >= rules.partitions:
		return errNoPartition
	case r.Timestamp.UnixMilli() < 0: // The record has none of its own.
	case rules.beforeMs > 0 && rules.now.Sub(r.Timestamp).Milliseconds() > rules.beforeMs:
		return errors.New("the timestamp is earlier than the topic's message.timestamp.before.max.ms allows")
	case rules.afterMs > 0 && r.Timestamp.Sub(rules.now).Milliseconds() > rules.afterMs:
		return errors.New("the timestamp is later than the topic's message.timestamp.after.max.ms allows")
	}
	return nil
}
