package direct

import (
	"context"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
)

// expiringTopics returns the topics that are older than their retention. A backup may have records of them that have
// expired since, and which the first broker will delete.
func (s *Storage) expiringTopics(ctx context.Context) ([]string, error) {
	topics, err := backend.ResolvedTopics(ctx, s.cfg, s.Redis)
	if err != nil {
		return nil, err
	}

	names := []string{}
	for _, t := range topics {
		oldestKept, _ := t.Config.OldestKept(time.Now())
		if t.CreatedMs < oldestKept.UnixMilli() && !t.Internal() {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}
