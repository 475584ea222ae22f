package doctor

import (
	"context"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
	"github.com/korvet-io/korvet/internal/metadata"
)

// messageSizes reports the topics whose max.message.bytes cannot work. Other checks report what cannot be read.
func (d diagnosis) messageSizes(ctx context.Context, s *direct.Storage) (findings []Finding) {
	schema, err := backend.TopicSchema(d.Config)
	if err != nil {
		return nil
	}
	topics, _ := metadata.ReadResolvedTopics(ctx, s.Redis, d.Namespace, schema)
	if _, _, err := s.Messages.Memory(ctx); err != nil { // This also finds the primaries.
		return nil
	}

	// A broker's default can affect thousands of topics, so those with equal settings share one check.
	bySettings := map[topicconfig.Effective][]string{}
	for _, t := range topics {
		if !d.hides(t.Name) {
			bySettings[t.Config] = append(bySettings[t.Config], t.Name)
		}
	}
	policy := batchlimit.Policy{Settings: batchlimit.NewSettings(d.Config), Redis: s.Messages}
	byWarning := map[string][]string{}
	for settings, names := range bySettings {
		if warning := policy.Warning(ctx, &settings); warning != "" {
			byWarning[warning] = append(byWarning[warning], names...)
		}
	}

	for _, warning := range slices.Sorted(maps.Keys(byWarning)) {
		slices.Sort(byWarning[warning])
		check := Check{Area: "topics", Subject: firstNames(byWarning[warning])}
		findings = append(findings, check.Warn(warning, "change those settings, or lower max.message.bytes"))
	}
	return findings
}
