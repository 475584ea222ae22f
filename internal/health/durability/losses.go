package durability

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
)

// Describe says in one line what was lost.
func Describe(l metadata.Loss) string {
	when := formatTime(l.TimeMs)
	if l.SinceMs > 0 {
		when = formatTime(l.SinceMs) + " to " + when
	}

	if l.Kind == metadata.Crash {
		return fmt.Sprintf("%s: Redis restarted and shows no clean stop of brokers %v, as in a power failure, so "+
			"records and commits of that time may be lost, and their offsets reused", when, l.Brokers)
	}
	if l.Kind == metadata.LossyElection {
		return fmt.Sprintf("%s: no member was known to have every acknowledged write in the election of epoch %d, so "+
			"the last records, commits and changes before it may be lost", when, l.ElectionEpoch)
	}
	if l.Kind == metadata.RedisRewound {
		text := fmt.Sprintf("%s: Redis at %s went back in time, and may have lost changes of topics, transactions, "+
			"schemas, users and ACLs", when, l.Redis)
		if len(l.Brokers) > 0 {
			text += fmt.Sprintf(", and the last records and commits of brokers %v, which did not outlive it", l.Brokers)
		}
		return text
	}
	if l.Records == 0 {
		return fmt.Sprintf("%s: topic %q, partition %d, may have lost acknowledged records below offset %d",
			when, l.Topic, l.Partition, l.To)
	}
	text := fmt.Sprintf("%s: topic %q, partition %d, lost %d acknowledged records between offsets %d and %d",
		when, l.Topic, l.Partition, l.Records, l.From, l.To-1)
	if l.Reused {
		text += ", some of which now have other records"
	}
	return text
}

func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05 UTC") }

// Serious reports whether records are lost, or nobody could check that they are not.
func Serious(l metadata.Loss) bool { return l.Kind != metadata.RedisRewound || len(l.Brokers) > 0 }

// LostRecords sums up the records that brokers have counted.
func LostRecords(losses []metadata.Loss) (n int64) {
	for _, l := range losses {
		n += l.Records
	}
	return n
}

// Acknowledge ends the reports of the losses up to a time in ms, and returns them.
func (s Source) Acknowledge(ctx context.Context, untilMs int64) ([]metadata.Loss, error) {
	losses, err := metadata.ReadLosses(ctx, s.Metadata, s.Namespace)
	if err != nil {
		return nil, err
	}
	losses = slices.DeleteFunc(losses, func(l metadata.Loss) bool { return l.TimeMs > untilMs })
	return losses, metadata.AcknowledgeLosses(ctx, s.Metadata, s.Namespace, losses)
}

// HideTopics removes from the losses the names of the topics that are not visible.
func (r *Report) HideTopics(visible func(topic string) bool) {
	for i, loss := range r.Losses {
		if loss.Topic != "" && !visible(loss.Topic) {
			r.Losses[i].Topic = "(hidden)"
		}
	}
}
