package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

// NoStore reports on settings without an object store, given the names of the cluster's tiered topics.
func (c Check) NoStore(tiered []string) Finding {
	const setting = "korvet.storage.remote.path"
	if len(tiered) == 0 {
		return c.Pass(setting + " is not set and no topic is tiered, so there is no store or catalog to check")
	}
	return c.Fail(setting+" is not set, but these topics are tiered: "+firstNames(tiered)+
		"; a broker with these settings cannot copy their records or read those that have left Redis",
		"set "+setting+" to the store that holds their tables, or run this check with the broker's own settings")
}

// Overflowed names the topics that were tiered because Redis ran short.
func (c Check) Overflowed(topics []string) Finding {
	if len(topics) == 0 {
		return c.Pass("the largest topics are tiered if Redis runs short; none has been so far")
	}
	return c.Pass("these topics were tiered because Redis ran short: " + firstNames(topics))
}

func firstNames(topics []string) string {
	const shown = 5
	names := strings.Join(topics[:min(len(topics), shown)], ", ")
	if len(topics) > shown {
		names += fmt.Sprintf(" and %d more", len(topics)-shown)
	}
	return names
}

// overflow reports the topics that have overflowed.
func (d diagnosis) overflow(ctx context.Context, client rueidis.Client) []Finding {
	all, err := metadata.ReadTopics(ctx, client, d.Namespace)
	if err != nil {
		return nil
	}
	maps.DeleteFunc(all, func(name string, t *metadata.Topic) bool {
		return !topicconfig.Overflowed(t.Configs) || d.hides(name)
	})
	if len(all) == 0 && !d.Overflows() {
		return nil
	}
	check := Check{Area: "overflow"}
	return []Finding{check.Overflowed(slices.Sorted(maps.Keys(all)))}
}
