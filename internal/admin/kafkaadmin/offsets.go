// Package kafkaadmin holds what the admin operations on the Kafka port share: selecting partitions, raw requests to
// their leaders, retries, and wording the broker's errors.
package kafkaadmin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Offsets are the log start and end offsets of partitions.
type Offsets struct {
	Starts, Ends kadm.ListedOffsets
	At           kadm.ListedOffsets // set by ListOffsetsAt only
}

// ListOffsets returns the offsets of all partitions of the topics.
func ListOffsets(ctx context.Context, client *kadm.Client, topics ...string) (l Offsets, err error) {
	l.Starts, err = client.ListStartOffsets(ctx, topics...)
	if err != nil {
		return l, fmt.Errorf("list log start offsets: %w", err)
	}
	l.Ends, err = client.ListEndOffsets(ctx, topics...)
	if err != nil {
		return l, fmt.Errorf("list log end offsets: %w", err)
	}
	return l, nil
}

// ListOffsetsAt also returns the first offsets at or after a time in Unix milliseconds. They are listed last, so they
// may exceed Ends if records are appended meanwhile.
func ListOffsetsAt(ctx context.Context, client *kadm.Client, ms int64, topics ...string) (l Offsets, err error) {
	l, err = ListOffsets(ctx, client, topics...)
	if err != nil {
		return l, err
	}
	l.At, err = client.ListOffsetsAfterMilli(ctx, ms, topics...)
	if err != nil {
		return l, fmt.Errorf("list offsets by time: %w", err)
	}
	return l, nil
}
