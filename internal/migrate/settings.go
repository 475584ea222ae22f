package migrate

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Settings are the settings of one topic.
type Settings struct {
	Values map[string]string // including defaults, but not those that are null
	Own    []string          // the names of its overrides
	Pinned []string          // the names of the defaults that korvet has pinned on it; see SettingsQuery
	Err    error             // the broker's error code for this topic
}

// Compacted reports whether the topic is compacted.
func (s Settings) Compacted() bool { return strings.Contains(s.Values["cleanup.policy"], "compact") }

// Select returns the values of the named settings.
func (s Settings) Select(names []string) map[string]string {
	values := map[string]string{}
	for _, name := range names {
		values[name] = s.Values[name]
	}
	return values
}

// SettingsQuery says which settings to read.
type SettingsQuery struct {
	Topics     []string
	Only       []string // the names of the settings; nil reads all
	WithPinned bool     // fill Settings.Pinned, which takes a larger response
}

// ReadSettings reads the settings of topics that are known to exist, through a client or from one broker. The result
// lacks a topic that the broker omits.
func ReadSettings(ctx context.Context, via kmsg.Requestor, q SettingsQuery) (map[string]Settings, error) {
	var all map[string]Settings
	err := RetryUnknownTopic(ctx, func() (err error) {
		all, err = readSettingsOnce(ctx, via, q)
		for _, one := range all {
			if isUnknownTopic(one.Err) {
				return one.Err
			}
		}
		return err
	})
	if err != nil && !isUnknownTopic(err) { // a deleted topic has that error in its own result
		return nil, err
	}
	return all, nil
}

func readSettingsOnce(ctx context.Context, via kmsg.Requestor, q SettingsQuery) (map[string]Settings, error) {
	all := map[string]Settings{}
	for topics := range slices.Chunk(q.Topics, TopicsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.IncludeSynonyms = q.WithPinned
		for _, name := range topics {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: q.Only,
			})
		}

		resp, err := req.RequestWith(ctx, via)
		if err != nil {
			return nil, err
		}
		for _, described := range resp.Resources {
			all[described.ResourceName] = settingsOf(described)
		}
	}
	return all, nil
}

func settingsOf(described kmsg.DescribeConfigsResponseResource) Settings {
	s := Settings{Values: map[string]string{}, Err: kerr.ErrorForCode(described.ErrorCode)}
	for _, c := range described.Configs {
		if c.Value != nil {
			s.Values[c.Name] = *c.Value
		}
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			s.Own = append(s.Own, c.Name)
		}
		// korvet describes a pinned value as a default that hides the built-in one.
		if c.Source == kmsg.ConfigSourceDefaultConfig && len(c.ConfigSynonyms) > 1 {
			s.Pinned = append(s.Pinned, c.Name)
		}
	}
	return s
}
