package app

import (
	"context"
	"errors"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// transactionStorage implements txncoord.Storage for the Redis of the metadata and that of the records.
type transactionStorage struct{ *parts }

// recordsClient returns a client of the Redis that holds the records.
func (p *parts) recordsClient() rueidis.Client {
	if p.messages != nil {
		return p.messages
	}
	return p.redis
}

func (s transactionStorage) Timeline(ctx context.Context) (string, error) {
	return redisconn.JointTimeline(ctx, s.redis, s.recordsClient())
}

func (s transactionStorage) Reach(ctx context.Context, participants txn.Participants) error {
	oneServer := s.messages == nil && !s.cfg.Redis.Cluster
	if oneServer {
		return nil
	}

	var groups, streams []string
	for _, name := range participants.Groups {
		groups = append(groups, groupcoord.CommitsKey(s.cfg.Namespace, string(name)))
	}
	for id, indexes := range participants.Partitions {
		topic, err := s.store.Topics.TopicByID(ctx, id)
		if errors.Is(err, metadata.ErrUnknownTopicID) {
			continue
		}
		if err != nil {
			return err
		}
		for _, index := range indexes {
			streams = append(streams, redisstream.StreamKey(s.cfg.Namespace, topic.Name, index))
		}
	}

	if err := redisconn.Reach(ctx, s.redis, groups); err != nil {
		return err
	}
	return redisconn.Reach(ctx, s.recordsClient(), streams)
}
