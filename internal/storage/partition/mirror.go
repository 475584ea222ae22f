package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// mirror shows Kafka groups to users of Redis, as native groups of the stream. Nothing here depends on them.
type mirror interface {
	Mirror(ctx context.Context, keys redisstream.Keys, topicID, group string, offset int64) error
	Unmirror(ctx context.Context, keys redisstream.Keys, topicID, group string) error
}

// Mirror shows a group's committed offset as native group kafka:<group> of the open segment's stream, if this broker leads
// the partition or it is placed on another broker: else ErrNotLeader. An offset before the open segment shows as 0-0. The
// leader ignores one beyond the log's end. At most 500 groups of a partition are shown.
func (m *Manager) Mirror(ctx context.Context, ref Ref, group string, offset int64) error {
	if offset >= 0 && errors.Is(m.env.placement(ref), ErrNotLeader) { // only the group's coordinator knows the commit
		return m.mirror(ctx, ref, group, offset)
	}
	s := m.status(ref)
	if !s.current {
		return fmt.Errorf("mirror commit of group %q: %w", group, cmp.Or(s.closeErr, ErrNotLeader))
	}
	if offset < 0 || offset > s.LogEnd {
		return nil
	}
	return m.mirror(ctx, ref, group, offset)
}

func (m *Manager) mirror(ctx context.Context, ref Ref, group string, offset int64) error {
	keys := redisstream.NewKeys(m.env.Namespace, ref.Topic, ref.Partition)
	if err := m.env.shard.Mirror(ctx, keys, ref.TopicID(), group, offset); err != nil {
		return kindOf(err)
	}
	return nil
}

// Unmirror removes the native group that shows a group. It need not be there, nor this broker lead the partition.
func (m *Manager) Unmirror(ctx context.Context, ref Ref, group string) error {
	keys := redisstream.NewKeys(m.env.Namespace, ref.Topic, ref.Partition)
	if err := m.env.shard.Unmirror(ctx, keys, ref.TopicID(), group); err != nil {
		return kindOf(err)
	}
	return nil
}
