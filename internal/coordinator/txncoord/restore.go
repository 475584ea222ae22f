package txncoord

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/redis/rueidis"
)

// EndTimeline makes the producer of every transactional id abort once. It is for a Redis that was restored from a
// backup, and that no broker uses yet.
//
// A producer that outlives the original would otherwise commit a transaction of which the backup has only a part. The
// coordinator cannot always see that itself, because all replicated clusters begin with the same timeline.
func EndTimeline(ctx context.Context, client rueidis.Client, namespace string) error {
	s := newStore(client, Settings{Namespace: namespace})
	ids, err := client.Do(ctx, client.B().Zrange().Key(s.idsKey).Min("0").Max("-1").Build()).AsStrSlice()
	if err != nil {
		return fmt.Errorf("read %s: %w", s.idsKey, err)
	}

	for _, id := range ids {
		if err := s.endTimeline(ctx, id); err != nil {
			return fmt.Errorf("update %s: %w", s.key(id), err)
		}
	}
	return nil
}

func (s *store) endTimeline(ctx context.Context, id string) error {
	text, err := s.client.Do(ctx, s.client.B().Hget().Key(s.key(id)).Field("state").Build()).ToString()
	if err != nil && !rueidis.IsRedisNil(err) {
		return err
	}
	state, err := s.decode(id, text)
	if err != nil {
		return nil // Such a state commits nothing, and must not prevent a restore.
	}

	state.Timeline = "before a restore"
	encoded, _ := json.Marshal(state) // It has just been decoded.
	return s.client.Do(ctx, s.client.B().Hset().Key(s.key(id)).FieldValue().FieldValue("state", string(encoded)).Build()).Error()
}
