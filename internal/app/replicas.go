package app

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// firstCountWait bounds the count of Redis's replicas at startup. Until it is done, partitions assume that there are
// some.
const firstCountWait = 3 * time.Second

func (p *parts) countReplicas(ctx context.Context) {
	if p.replicas != nil {
		ctx, cancel := context.WithTimeout(ctx, firstCountWait)
		defer cancel()
		p.replicas.Count(ctx)
	}
}

// knownReplicas implements api.Deps.Replicas.
func (p *parts) knownReplicas() int {
	if p.replicas == nil {
		return 0
	}
	return p.replicas.Fewest()
}

// replicaNotes says which writes are slowed down or refused for lack of replicas.
func (p *parts) replicaNotes() []string {
	notes := p.catchUpNotes()
	if r := redisconn.ReplicasOf(p.redis); r != nil {
		if short := r.Shortages(1); len(short) > 0 {
			notes = append(notes, "Redis has too few replicas, so groups, offset commits and topic changes are refused: "+
				strings.Join(short, ", "))
		}
	}
	if p.replicas == nil {
		return notes
	}
	if short := p.replicas.Shortages(1); len(short) > 0 {
		return append(notes, "producers with acks=all get NOT_ENOUGH_REPLICAS: "+strings.Join(short, ", "))
	}
	minimums := map[int]bool{}
	for _, t := range p.store.Topics.All() {
		minimums[t.Config.MinInsyncReplicas] = true
	}
	for _, minInSync := range slices.Sorted(maps.Keys(minimums)) {
		if short := p.replicas.Shortages(minInSync); len(short) > 0 {
			return append(notes, fmt.Sprintf("producers with acks=all get NOT_ENOUGH_REPLICAS from topics with "+
				"min.insync.replicas of %d or more: %s", minInSync, strings.Join(short, ", ")))
		}
	}
	return notes
}
