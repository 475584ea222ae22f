package topiccopy

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// addPinned adds the values that korvet has pinned on the source to a new topic's settings, where the target would pin
// others. A target that is no korvet gets none.
func (m *Migration) addPinned(ctx context.Context, configs map[string]*string) error {
	// korvet describes a pinned value as a default that hides the built-in one.
	pinned, err := matchingConfigs(ctx, m.o.From, m.source.Name, func(c kadm.Config) bool {
		return c.Source == kmsg.ConfigSourceDefaultConfig && len(c.Synonyms) > 1
	})
	if err != nil {
		return err
	}
	known, err := m.newTopicConfigs(ctx, nil)
	if _, isKorvet := known[codecSetting]; err != nil || !isKorvet {
		return err
	}
	if m.o.Configs[codecSetting] != nil {
		delete(pinned, dictionarySetting) // It follows the new codec.
	}

	for _, name := range topicconfig.Pinnable() {
		value, isPinned := pinned[name]
		if !isPinned || configs[name] != nil {
			continue
		}

		defaults, err := m.newTopicConfigs(ctx, configs)
		if err != nil {
			return err
		}
		otherwise := defaults[name]
		if otherwise.MaybeValue() != value {
			configs[name] = &value
		}
	}
	return nil
}

// newTopicConfigs returns all settings that the target would have if it were created with some. It returns none if the
// cluster would refuse the topic, or is too old to tell.
func (m *Migration) newTopicConfigs(ctx context.Context, given map[string]*string) (map[string]kadm.Config, error) {
	created, err := m.o.To.Admin.ValidateCreateTopics(ctx, m.targetPartitions(), -1, given, m.o.Target)
	if err != nil {
		return nil, fmt.Errorf("read the settings that a new topic %s would have: %w", m.o.Target, err)
	}
	return created[m.o.Target].Configs, nil
}
