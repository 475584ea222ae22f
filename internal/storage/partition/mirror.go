package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// groupMirror publishes Kafka groups' offsets as native groups of the stream, for users of Redis. korvet never reads
// them.
type groupMirror interface {
	Mirror(ctx context.Context, keys redisstream.Keys, topicID, group string, offset int64) error
	Unmirror(ctx context.Context, keys redisstream.Keys, topicID, group string) error
}

// Mirror publishes a group's committed offset as the native group kafka:<group> of the open segment. It returns
// ErrNotLeader if the partition is placed on this broker but not led by it yet. An offset before the open segment
// appears as 0-0, and the leader ignores one beyond the log end. At most 500 groups per partition are mirrored.
func (m *Manager) Mirror(ctx context.Context, ref Ref, group string, offset int64) error {
	if offset >= 0 && errors.Is(m.env.cluster.Placement(ref), ErrNotLeader) { // only the group's coordinator knows the commit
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
	if err := m.env.localStore.Mirror(ctx, keys, ref.TopicID(), group, offset); err != nil {
		return classifyError(err)
	}
	return nil
}

// Unmirror removes a group's mirror, if there is one. This broker need not lead the partition.
func (m *Manager) Unmirror(ctx context.Context, ref Ref, group string) error {
	keys := redisstream.NewKeys(m.env.Namespace, ref.Topic, ref.Partition)
	if err := m.env.localStore.Unmirror(ctx, keys, ref.TopicID(), group); err != nil {
		return classifyError(err)
	}
	return nil
}
