package redisstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Delete removes all keys of a partition and leaves a tombstone. It does nothing if the keys belong to a later topic of
// the same name, and may be repeated.
func (s *Store) Delete(ctx context.Context, keys Keys, topicID string) error {
	for tries := 0; tries < 10; {
		v, err := s.Do(ctx, resp.AppendCommand(nil, "HGET", keys.Leader, "token"))
		if err != nil {
			return fmt.Errorf("read token: %w", err)
		}
		token := v.Str
		status, err := s.ReadStatus(ctx, keys)
		if err != nil {
			return err
		}
		v, err = s.runDelete(ctx, keys, topicID, token, &status)
		if err != nil {
			return redisio.WrapError("delete partition", err)
		}
		switch {
		case len(v.Elems) > 0 && v.Elems[0].Str == "MORE":
			continue
		case len(v.Elems) > 0 && v.Elems[0].Str != "STALE":
			return nil
		}
		tries++
	}
	return errors.New("delete partition: gave up after ten concurrent fences or rolls")
}

// deleteStep is how many sealed segments are deleted at once: about a millisecond of Redis's time.
const deleteStep = 256

// runDelete deletes the keys that status and token name. If there are more than deleteStep sealed segments, it deletes
// only that many and nothing else.
func (s *Store) runDelete(
	ctx context.Context, keys Keys, topicID, token string, status *PartitionStatus,
) (resp.Value, error) {
	k := []string{
		keys.Stream, keys.Leader, keys.State(token), keys.Epochs, keys.Segments, keys.Rewrite, keys.Dictionaries,
		keys.Aborts(), keys.Shares(),
	}
	end := ""
	if status.Exists {
		end = status.lastGenerated.String()
	}
	args := []string{token, topicID, redisio.Decimal(status.Open), end}
	segments := status.Segments[:min(len(status.Segments), deleteStep)]
	for _, seg := range segments {
		k = append(k, keys.Segment(seg.Number), keys.Times(seg.Number))
		if len(segments) < len(status.Segments) {
			args = append(args, redisio.Decimal(seg.Number))
		}
	}
	return s.RunScript(ctx, deleteScript, k, args)
}
