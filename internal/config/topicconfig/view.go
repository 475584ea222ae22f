package topicconfig

import (
	"fmt"
	"slices"
	"strings"
)

// MaterializedViewName is the setting that marks the topic of a materialized view. Only the view's refresher may set it,
// and write to such a topic.
const MaterializedViewName = "materialized.view"

// MaterializedView reports whether a topic's overrides mark it as a materialized view, which is never inherited.
func MaterializedView(own map[string]string) bool { return own[MaterializedViewName] == "true" }

// ownedByView reports whether a setting decides which rows and columns a materialized view has.
func ownedByView(name string) bool {
	names := []string{
		MaterializedViewName, cleanupPolicy, remoteStorageEnable, retentionMs, retentionBytes, TableRetention,
		remoteColumns, valueFormat, valueUnwrap, keyFormat, ColumnPrefixName, HistoryValues,
	}
	isPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return slices.Contains(names, name) || slices.ContainsFunc([]string{"remote.log.", "schema.", "mirror."}, isPrefix)
}

// checkView refuses a materialized view that the storage format is too old for.
func (s *Schema) checkView(topic string, own map[string]string) error {
	if err := s.Require(Views); err != nil && MaterializedView(own) {
		return s.refuse(topic, own, MaterializedViewName, "%s", err)
	}
	return nil
}

// KeepViewSettings prepares a client's change of a materialized view's topic for Alter. It puts the settings that the
// view owns back into wanted as they are in old, and fails if wanted gives one of them another value.
func (s *Schema) KeepViewSettings(topic string, old, wanted map[string]string) error {
	chosen := s.Chosen(topic, old)
	for i := range s.settings {
		setting := &s.settings[i]
		if !ownedByView(setting.Name) {
			continue
		}

		if text, named := wanted[setting.Name]; named {
			value, err := setting.Parse(text)
			if err != nil || value != s.value(topic, old, setting.Name) {
				return viewOwnsError(topic, setting.Name)
			}
		}

		delete(wanted, setting.Name)
		if value, isSet := chosen[setting.Name]; isSet {
			wanted[setting.Name] = value
		}
	}
	return nil
}

// CheckViewRemoval refuses a client's request to remove a setting that a materialized view has given its topic.
func (s *Schema) CheckViewRemoval(topic string, own map[string]string, name string) error {
	if _, isSet := s.Chosen(topic, own)[name]; isSet && ownedByView(name) {
		return viewOwnsError(topic, name)
	}
	return nil
}

func viewOwnsError(topic, setting string) error {
	return fmt.Errorf("topic %s is a materialized view, which decides its %s: leave that setting as it is, "+
		"and change the view with CREATE OR REPLACE MATERIALIZED VIEW %[1]s", topic, setting)
}
