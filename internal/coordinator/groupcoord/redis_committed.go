package groupcoord

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// Committed reads a group's committed offsets, in no order, and their writers, without claiming it. Commits may happen
// meanwhile. Fields that cannot be read are left out, as the coordinator does.
func (s *RedisStore) Committed(ctx context.Context, name string) ([]Offset, Writers, error) {
	l := loader{offsets: map[TopicPartition]Offset{}}
	if err := s.scan(ctx, s.commitsKey(name), offsetScanCount, l.offset); err != nil {
		return nil, nil, fmt.Errorf("read offsets of group %q: %w", name, err)
	}
	return slices.Collect(maps.Values(l.offsets)), l.loaded.Writers, nil
}
