package groupcoord

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// ShareHeartbeat handles a ShareGroupHeartbeat (KIP-932). done is called once, after any change is stored.
func (c *Coordinator) ShareHeartbeat(name string, req group.HeartbeatRequest, done func(group.HeartbeatResponse)) {
	c.heartbeat(name, (*group.Group).ShareHeartbeat, req, done)
}

// ChangeShareTopics is group.Group.ChangeShareTopics. It returns once the change is stored.
func (c *Coordinator) ChangeShareTopics(ctx context.Context, name string, add, remove []uuid.UUID) error {
	_, err := await(ctx, func(done func(struct{}, error)) {
		c.with(name, func(e *entry, err error) {
			var out group.Effects
			if err == nil {
				err = e.group.ChangeShareTopics(c.Now(), add, remove, &out)
			}
			if err != nil {
				done(struct{}{}, err)
				return
			}
			e.push(&op{save: out.Save, done: func(_ *entry, err error) { done(struct{}{}, err) }})
		})
	})
	return err
}

// pruneShareTopics makes a share group without members forget its deleted topics. It reports whether any topic is left,
// in which case the group does not expire.
func (e *entry) pruneShareTopics(image group.Image) (left bool) {
	topics := e.group.Summary().ShareTopics
	deleted := slices.DeleteFunc(slices.Clone(topics), func(id uuid.UUID) bool {
		_, exists := image.ByID(id)
		return exists
	})
	left = len(deleted) < len(topics)
	if left && len(deleted) > 0 {
		var out group.Effects
		_ = e.group.ChangeShareTopics(e.c.Now(), nil, deleted, &out) // a group with members keeps them for now
		e.applyEffects(&out)
	}
	return left
}

// ShareTopics reads the topics that a share group may have offsets in, without claiming it. Any other name has none.
// See group.ShareTopicsOf.
func (s *RedisStore) ShareTopics(ctx context.Context, name string) (map[uuid.UUID]int32, error) {
	r, err := s.do(ctx, s.client.B().Hget().Key(s.groupKey(name)).Field(fieldGroup).Build())
	if rueidis.IsRedisNil(err) {
		return nil, nil
	}
	var record []byte
	if err == nil {
		record, err = r.AsBytes()
	}
	if err != nil {
		return nil, fmt.Errorf("read the topics of group %q: %w", name, err)
	}
	return group.ShareTopicsOf(record), nil
}
