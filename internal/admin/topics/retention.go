package topics

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// Brokers accept a retention that has no effect, because Kafka's clients expect that. These functions keep korvet's own
// commands and console from saving one in silence. If a user may not read a topic's settings, they go by the given ones.

const cleanupPolicy = "cleanup.policy"

// reviewNewRetention returns a warning for each new topic that will not use one of its retentions yet, and an error if a
// cleanup policy ignores one.
func reviewNewRetention(
	ctx context.Context, client *kadm.Client, names []string, o CreateOptions,
) (warnings map[string]string, _ error) {
	given := map[string]string{}
	for name, value := range o.Configs {
		if value != nil {
			given[name] = *value
		}
	}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(given)), topicconfig.IsRetention) {
		return nil, nil
	}

	// The response has the settings that a topic would inherit. The creation itself reports any failure.
	responses, _ := client.ValidateCreateTopics(ctx, cmp.Or(o.Partitions, -1), o.ReplicationFactor, o.Configs, names...)
	warnings = map[string]string{}
	var problems []error
	for _, r := range responses.Sorted() {
		if r.Err != nil {
			continue
		}
		values := maps.Clone(given)
		for name, c := range r.Configs {
			values[name] = c.MaybeValue()
		}

		effective := topicconfig.Described(r.Topic, values)
		if err := effective.CheckRetention(given); err != nil {
			problems = append(problems, kafkaadmin.TopicError("create", r.Topic, kerr.InvalidConfig, err.Error()))
		}
		if len(r.Configs) > 0 {
			warnings[r.Topic] = idleWarning(&effective, given)
		}
	}
	return warnings, errors.Join(problems...)
}

// reviewChangedRetention is reviewNewRetention for a change. It also warns of the retentions that a new cleanup policy
// ends.
func reviewChangedRetention(
	ctx context.Context, client *kadm.Client, topic string, changes []kadm.AlterConfig,
) (warning string, _ error) {
	concernsRetention := func(c kadm.AlterConfig) bool { return c.Name == cleanupPolicy || topicconfig.IsRetention(c.Name) }
	if !slices.ContainsFunc(changes, concernsRetention) {
		return "", nil
	}

	settings, readErr := Settings(ctx, client, topic) // The change itself reports any failure.
	values, own := valuesAndOwn(settings)
	if readErr != nil {
		values[cleanupPolicy] = "delete" // An entry that is appended must not count as the whole policy.
	}

	given := map[string]string{}
	for _, c := range changes {
		switch {
		case c.Op == kadm.DeleteConfig || c.Value == nil:
			delete(values, c.Name)
			delete(own, c.Name)
		case c.Op == kadm.AppendConfig:
			values[c.Name] = strings.TrimPrefix(values[c.Name]+","+*c.Value, ",")
		default:
			given[c.Name] = *c.Value
		}
	}
	maps.Copy(values, given)
	maps.Copy(own, given)

	effective := topicconfig.Described(topic, values)
	if err := effective.CheckRetention(given); err != nil {
		return "", kafkaadmin.TopicError("alter", topic, kerr.InvalidConfig, err.Error())
	}
	if readErr != nil {
		return "", nil
	}
	return idleWarning(&effective, own), nil
}

// markIdleRetentions sets NoEffect, also in inherited settings.
func markIdleRetentions(topic string, settings []Setting) {
	values, _ := valuesAndOwn(settings)
	effective := topicconfig.Described(topic, values)
	for _, idle := range effective.IdleRetentions(values) {
		i := slices.IndexFunc(settings, func(s Setting) bool { return s.Name == idle.Name })
		settings[i].NoEffect = idle.Reason
	}
}

// valuesAndOwn returns all settings by name, and those that are set on the topic.
func valuesAndOwn(settings []Setting) (values, own map[string]string) {
	values = map[string]string{}
	own = map[string]string{}
	for _, s := range settings {
		values[s.Name] = s.Value
		if s.Source == "topic" {
			own[s.Name] = s.Value
		}
	}
	return values, own
}

func idleWarning(e *topicconfig.Effective, own map[string]string) (warning string) {
	for _, idle := range e.IdleRetentions(own) {
		warning = joinWarnings(warning, idle.String())
	}
	return warning
}

func joinWarnings(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "; " + b
}
