package doctor

import (
	"context"
	"slices"
	"strings"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
)

// declaredTopics compares the topics with their declarations. Other checks report why they cannot be read.
func (d diagnosis) declaredTopics(ctx context.Context, client rueidis.Client) (findings []Finding) {
	schema, err := backend.TopicSchema(d.Config)
	if err != nil || len(d.Declared.Topics) == 0 {
		return nil
	}
	all, err := metadata.ReadResolvedTopics(ctx, client, d.Namespace, schema)
	if err != nil {
		return nil
	}

	for _, declared := range d.Declared.Topics {
		if d.hides(declared.Name) {
			continue
		}

		check := Check{Area: "topics", Subject: declared.Name}
		i := slices.IndexFunc(all, func(t *metadata.Topic) bool { return t.Name == declared.Name })
		if i < 0 {
			findings = append(findings, check.Warn("the topic is declared, but does not exist",
				"start a broker with these settings, or remove the topic from "+config.DeclaredSetting))
			continue
		}

		differences := declared.Differences(schema, all[i].Partitions, all[i].Configs)
		if len(differences) > 0 {
			findings = append(findings, check.Warn("the topic has "+strings.Join(differences, ", "),
				"change "+config.DeclaredSetting+", or run 'korvet topics alter'"))
		}
	}

	if len(findings) == 0 {
		return []Finding{Check{Area: "topics"}.Pass("the declared topics exist as declared")}
	}
	return findings
}
