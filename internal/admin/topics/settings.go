package topics

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Setting is the effective value of a topic setting.
type Setting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Source string `json:"source"` // topic, server or default

	NoEffect string `json:"no_effect,omitempty" doc:"Why this retention does not apply."`
}

// Settings returns all effective settings of a topic, sorted by name.
func Settings(ctx context.Context, client *kadm.Client, topic string) ([]Setting, error) {
	described, err := client.DescribeTopicConfigs(ctx, topic)
	var resource kadm.ResourceConfig
	if err == nil {
		resource, err = described.On(topic, func(r *kadm.ResourceConfig) error { return r.Err })
	}
	if err != nil {
		return nil, kafkaadmin.TopicError("describe settings of", topic, err, resource.ErrMessage)
	}

	settings := settingsOf(resource)
	markIdleRetentions(topic, settings)
	return settings, nil
}

// SettingValues is Settings as a map of values by name. After an error it is empty.
func SettingValues(ctx context.Context, client *kadm.Client, topic string) (map[string]string, error) {
	settings, err := Settings(ctx, client, topic)
	values := map[string]string{}
	for _, s := range settings {
		values[s.Name] = s.Value
	}
	return values, err
}

func settingsOf(resource kadm.ResourceConfig) []Setting {
	var all []Setting
	for _, c := range resource.Configs {
		s := Setting{Name: c.Key, Value: c.MaybeValue(), Source: "server"}
		switch c.Source {
		case kmsg.ConfigSourceDynamicTopicConfig:
			s.Source = "topic"
		case kmsg.ConfigSourceDefaultConfig:
			s.Source = "default"
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) })
	return all
}
