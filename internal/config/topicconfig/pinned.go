package topicconfig

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/record"
)

// korvet pins some defaults by storing them among a topic's overrides. Clients must not see those as the topic's own:
// MirrorMaker would pass them to Apache Kafka, and tools that keep topics as declared would try to delete them.

const (
	// pinsMark lists the pinned settings among a topic's overrides, so that it moves wherever they do. It is no setting.
	pinsMark = "korvet.pinned"
	// noPins is the mark of a topic without pinned settings.
	noPins = "none"
)

// Pinnable returns the settings that korvet may pin. The default of each depends only on those before it.
func Pinnable() []string {
	return []string{
		storageCompression, storageDictionary, remoteStorageEnable, targetLagMs, ColumnPrefixName, TableRetention,
	}
}

// SplitPins separates a topic's overrides from the list of the pinned ones, which is empty if none was recorded. The two
// are stored apart.
func SplitPins(own map[string]string) (settings map[string]string, pins string) {
	settings = maps.Clone(own)
	delete(settings, pinsMark)
	return settings, own[pinsMark]
}

// JoinPins reverses SplitPins. It may modify settings.
func JoinPins(settings map[string]string, pins string) map[string]string {
	if pins != "" && settings != nil {
		settings[pinsMark] = pins
	}
	return settings
}

// Chosen returns a copy of a topic's overrides without the pinned ones. An incremental change starts from it.
func (s *Schema) Chosen(topic string, own map[string]string) map[string]string {
	chosen := map[string]string{}
	for name, value := range own {
		if name != pinsMark && !s.pinned(topic, own, name) {
			chosen[name] = value
		}
	}
	return chosen
}

// pinned reports whether korvet, and not a client, has stored one of a topic's overrides.
func (s *Schema) pinned(topic string, own map[string]string, name string) bool {
	value, stored := own[name]
	if !stored {
		return false
	}
	if pins, recorded := own[pinsMark]; recorded {
		return slices.Contains(SplitList(pins), name)
	}

	// Releases up to 0.5.0 record nothing, so a value counts as pinned if korvet would have chosen it.
	switch name {
	case storageCompression:
		return value == "none" || value == s.inherited(topic, s.byName[name])[0].Value
	case storageDictionary:
		return (value == "true") == (own[storageCompression] == "zstd")
	case remoteStorageEnable:
		shared := s.value(topic, own, storageLayout) == record.SharedLayout.String()
		return value == "true" && (shared || s.wantsRemote(topic, own))
	case targetLagMs:
		return value == defaultTargetLagMs
	}
	return false
}

// keepPins adds the pinned settings that a change does not name. A client that writes back what it has read omits them.
func (s *Schema) keepPins(topic string, own, old map[string]string) {
	for _, name := range Pinnable() {
		if _, named := own[name]; !named && s.pinned(topic, old, name) {
			own[name] = old[name]
		}
	}
}

// recordPins marks the overrides that the client has not given, and whether the table follows the topic's retention.
func recordPins(own, given map[string]string, tableFollows bool) {
	var pins []string
	ambiguous := false
	for _, name := range Pinnable() {
		value, stored := own[name]
		_, named := given[name]
		if stored && !named {
			pins = append(pins, name)
		}

		// Most topics have only the pinned codec none, which is recognized without a mark.
		obvious := name == storageCompression && value == "none" && !named
		ambiguous = ambiguous || (stored && !obvious)
	}

	for _, name := range retentionSettings() {
		_, stored := own[name]
		if _, named := given[name]; stored && !named {
			pins = append(pins, name)
			ambiguous = true
		}
	}
	if tableFollows {
		pins = append(pins, followsMark)
	}

	if ambiguous {
		own[pinsMark] = cmp.Or(strings.Join(pins, ","), noPins)
	}
}
