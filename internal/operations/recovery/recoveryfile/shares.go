package recoveryfile

import (
	"context"
	"errors"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Share is a share group's progress in one partition.
type Share struct {
	TopicID   uuid.UUID `json:"topic_id"`
	Partition int32     `json:"partition"`
	// State is an encoded delivery.Window: the start offset, and what is known about the records after it.
	State string `json:"state"`
}

// readShares reads a share group's progress. It returns nothing for a group of another type.
func (c *collector) readShares(ctx context.Context, name string) (shares []Share, err error) {
	topics, err := c.Groups.ShareTopics(ctx, name)
	if err != nil || len(topics) == 0 {
		return nil, err
	}
	var refs []partition.Ref
	for _, t := range c.topics {
		if _, listed := topics[t.ID]; !listed {
			continue
		}
		for p := range t.Partitions {
			refs = append(refs, partition.Ref{Topic: t.Name, ID: t.ID, Partition: p})
		}
	}
	for i, s := range c.Shares(ctx, name, refs) {
		switch {
		case s.Err != nil && !errors.Is(s.Err, delivery.ErrCorrupt): // the partition's leader reports that
			return nil, s.Err
		case s.Window != nil:
			shares = append(shares, Share{refs[i].ID, refs[i].Partition, s.Encode(delivery.NoLeaderEpoch)})
		}
	}
	return shares, nil
}
