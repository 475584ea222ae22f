package metadata

import (
	"maps"
	"slices"
)

// Unchecked records what was changed in a topic before Redis could be compared with the object store. If Redis was
// rewound, the store may have a higher version of the topic, and yet these settings are newer.
type Unchecked struct {
	Base     int64    `json:"base"`     // the topic's version before the first such change
	Settings []string `json:"settings"` // the names of those that were set or removed, sorted
}

// CheckedVersion returns the version to compare with those in the store.
func (t *Topic) CheckedVersion() int64 {
	if t.Unchecked != nil {
		return t.Unchecked.Base
	}
	return t.Version
}

// WithUnchecked returns a copy of stored settings, with the topic's unchecked changes applied.
func (t *Topic) WithUnchecked(stored map[string]string) map[string]string {
	if t.Unchecked == nil {
		return stored
	}

	configs := map[string]string{}
	maps.Copy(configs, stored)
	for _, name := range t.Unchecked.Settings {
		delete(configs, name)
		if value, set := t.Configs[name]; set {
			configs[name] = value
		}
	}
	return configs
}

// uncheckedAfter returns the topic's unchecked changes once it has other settings.
func (t *Topic) uncheckedAfter(configs map[string]string) *Unchecked {
	var names []string
	if t.Unchecked != nil {
		names = slices.Clone(t.Unchecked.Settings)
	}
	for name, value := range configs {
		if before, set := t.Configs[name]; !set || before != value {
			names = append(names, name)
		}
	}
	for name := range t.Configs {
		if _, kept := configs[name]; !kept {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return &Unchecked{Base: t.CheckedVersion(), Settings: slices.Compact(names)}
}
