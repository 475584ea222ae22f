package groupcoord

import (
	"context"
	"fmt"
	"strconv"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// CheckClaim returns nil while t is the newest claim, and ErrStale otherwise. Token 0 checks that there is no claim.
// It waits for the replicas, because a primary that is cut off from them still shows a claim that has been replaced.
func (s *RedisStore) CheckClaim(ctx context.Context, name string, t Token) error {
	key := s.commitsKey(name)
	var stored string
	err := redisconn.Durably(ctx, s.client, key, func() (err error) {
		stored, err = s.storedToken(ctx, key)
		return err
	})
	if err != nil {
		return fmt.Errorf("check claim of group %q: %w", name, err)
	}
	if stored != strconv.FormatUint(uint64(t), 10) {
		return ErrStale
	}
	return nil
}

// storedToken returns the token in a group's offsets hash, or "0".
func (s *RedisStore) storedToken(ctx context.Context, key string) (string, error) {
	r, err := s.do(ctx, s.client.B().Hget().Key(key).Field(fieldToken).Build())
	if rueidis.IsRedisNil(err) {
		return "0", nil
	}
	if err != nil {
		return "", err
	}
	return r.ToString()
}

// CheckWritable sends an empty SETRANGE, which a full Redis refuses and which never creates its key.
func (s *RedisStore) CheckWritable(ctx context.Context, name string) error {
	command := s.client.B().Setrange().Key(s.groupKey(name) + ":room").Offset(0).Value("").Build()
	if _, err := s.do(ctx, command); err != nil {
		return fmt.Errorf("check that group %q can be stored: %w", name, err)
	}
	return nil
}
