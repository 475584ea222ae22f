package topiccopy

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// addPinned adds the values that korvet has pinned on the source to a new topic's settings, where the target would pin
// others. A target that is no korvet gets none.
func (m *Migration) addPinned(ctx context.Context, configs, pinned map[string]string) error {
	known, err := m.newTopicConfigs(ctx, nil)
	if _, isKorvet := known[codecSetting]; err != nil || !isKorvet {
		return err
	}
	if m.o.Configs[codecSetting] != nil {
		delete(pinned, dictionarySetting) // It follows the new codec.
	}

	for _, name := range topicconfig.Pinnable() {
		value, isPinned := pinned[name]
		_, isSet := configs[name]
		if !isPinned || isSet {
			continue
		}

		defaults, err := m.newTopicConfigs(ctx, configs)
		if err != nil {
			return err
		}
		if defaults[name] != value {
			configs[name] = value
		}
	}
	return nil
}

// newTopicConfigs returns all settings that the target would have if it were created with some. It returns none if the
// cluster would refuse the topic, or is too old to tell.
func (m *Migration) newTopicConfigs(ctx context.Context, given map[string]string) (map[string]string, error) {
	target := migrate.NewTopic{Name: m.o.Target, Partitions: m.targetPartitions(), Configs: given}
	created, err := m.o.To.CreateTopics(ctx, migrate.ValidateOnly, target)
	if err != nil {
		return nil, fmt.Errorf("read the settings that a new topic %s would have: %w", m.o.Target, err)
	}
	return created[m.o.Target].Values, nil
}
