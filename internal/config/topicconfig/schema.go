package topicconfig

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"sync/atomic"
)

// Options holds the server's configuration that affects topic settings.
type Options struct {
	// Defaults holds the defaults from the server's configuration, keyed by topic setting name.
	Defaults map[string]string
	// Patterns holds the entries of korvet.topics, in order.
	Patterns []Pattern
	// RemoteStorage is set if a remote tier is configured. Without one, remote.storage.enable=true is rejected.
	RemoteStorage bool
	// Overflow is set if topics are tiered when Redis runs short.
	Overflow bool
}

// Pattern provides defaults for the topics whose names match a glob (*, ? and [a-z]). Nil fields are unset.
type Pattern struct {
	Name       string
	AutoCreate *bool
	Partitions *int32
	Configs    map[string]string // topic settings by name
}

// Schema validates and resolves topic settings for one server. It is safe for concurrent use; only the dynamic defaults
// and the storage format change.
type Schema struct {
	settings []Setting
	byName   map[string]*Setting
	byBroker map[string]*Setting // keyed by Setting.BrokerName
	dynamic  atomic.Pointer[Dynamic]
	defaults map[string]string
	patterns []Pattern
	remote   bool
	overflow bool

	format atomic.Int32 // the installation's storage format; 0 until it is known
}

// New returns a schema, and one error for each problem in the server's defaults and patterns.
func New(opt Options) (*Schema, []error) {
	s := &Schema{
		settings: table(), byName: map[string]*Setting{}, byBroker: map[string]*Setting{}, remote: opt.RemoteStorage,
		overflow: opt.Overflow,
	}
	s.dynamic.Store(&Dynamic{})
	for i := range s.settings {
		setting := &s.settings[i]
		s.byName[setting.Name] = setting
		if setting.BrokerName != "" {
			s.byBroker[setting.BrokerName] = setting
		}
	}
	var problems []error
	s.defaults, problems = s.parseAll(opt.Defaults)
	for i, p := range opt.Patterns {
		if _, err := path.Match(p.Name, "x"); err != nil || p.Name == "" {
			problems = append(problems, fmt.Errorf("topics[%d]: name %q is not a pattern", i, p.Name))
		}
		if p.Partitions != nil && *p.Partitions < 1 {
			problems = append(problems, fmt.Errorf("topics[%d]: partitions %d is below 1", i, *p.Partitions))
		}
		configs, errs := s.parseAll(p.Configs)
		for _, err := range errs {
			problems = append(problems, fmt.Errorf("topics[%d]: %w", i, err))
		}
		p.Configs = configs
		s.patterns = append(s.patterns, p)
	}
	return s, problems
}

// Internal reports whether topic is one of Kafka's internal topics.
func Internal(topic string) bool {
	switch topic {
	case "__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata":
		return true
	}
	return false
}

// parseAll returns the canonical forms of the valid values, and an error for each invalid one, sorted by name.
func (s *Schema) parseAll(values map[string]string) (map[string]string, []error) {
	out := make(map[string]string, len(values))
	var problems []error
	for _, name := range sortedKeys(values) {
		setting := s.byName[name]
		if setting == nil {
			problems = append(problems, &InvalidError{Name: name})
			continue
		}
		v, err := setting.Parse(values[name])
		if err != nil {
			problems = append(problems, err)
			continue
		}
		out[name] = v
	}
	return out, problems
}

// Settings returns all settings, sorted by name. The caller must not modify them.
func (s *Schema) Settings() []Setting { return s.settings }

// Setting looks up a setting by name.
func (s *Schema) Setting(name string) (*Setting, bool) {
	setting, ok := s.byName[name]
	return setting, ok
}

// AutoCreate returns the auto-create flag of the first matching pattern that sets it. decided is false if none does.
func (s *Schema) AutoCreate(topic string) (create, decided bool) {
	for p := range s.matching(topic) {
		if p.AutoCreate != nil {
			return *p.AutoCreate, true
		}
	}
	return false, false
}

// Partitions returns the partition count of the first matching pattern that sets one, or fallback.
func (s *Schema) Partitions(topic string, fallback int32) int32 {
	for p := range s.matching(topic) {
		if p.Partitions != nil {
			return *p.Partitions
		}
	}
	return fallback
}

// matching yields the patterns that match, in order.
func (s *Schema) matching(topic string) func(yield func(*Pattern) bool) {
	return func(yield func(*Pattern) bool) {
		for i := range s.patterns {
			if ok, _ := path.Match(s.patterns[i].Name, topic); ok && !yield(&s.patterns[i]) {
				return
			}
		}
	}
}

// Source identifies where a value comes from.
type Source int8

const (
	FromTopic Source = iota
	FromPattern
	FromBroker  // a dynamic default of this broker
	FromCluster // a dynamic default of all brokers
	FromServer
	FromDefault
)

// Value is a setting's value and its source.
type Value struct {
	Value  string
	Source Source
}

// Resolve returns a topic's values for a setting in order of precedence, from the effective value to the built-in
// default. own holds the topic's overrides.
func (s *Schema) Resolve(topic string, own map[string]string, setting *Setting) []Value {
	var values []Value
	if v, ok := own[setting.Name]; ok {
		values = append(values, Value{v, FromTopic})
	}
	if setting.CreationOnly || setting.AtCreation { // inherited values were stored when the topic was created
		return append(values, Value{setting.Default, FromDefault})
	}
	inherited := s.inherited(topic, setting)
	if setting.Name == cleanupPolicy && WantsHistory(own) {
		inherited = withoutCompaction(inherited)
	}
	return append(values, inherited...)
}

// Shown is Resolve for DescribeConfigs. If the configured value cannot apply, the effective one is put before it. That
// happens when the layout falls back, and when a tiered topic configured as a single stream gets the default segments
// (see resolveRetention). A pinned value is shown as a default, before the built-in one.
func (s *Schema) Shown(topic string, own map[string]string, setting *Setting) []Value {
	values := s.Resolve(topic, own, setting)
	if s.pinned(topic, own, setting.Name) {
		return []Value{{values[0].Value, FromDefault}, {setting.Default, FromDefault}}
	}
	if setting.Name == storageLayout {
		if layout, reason := s.layout(topic, own); reason != "" {
			return append([]Value{{layout.String(), FromDefault}}, values...)
		}
	}
	if Overflowed(own) {
		return shownOverflowed(setting, values)
	}
	if setting.Name != segmentBytes && setting.Name != segmentMs {
		return values
	}
	e := s.Effective(topic, own)
	rolls := e.SegmentBytes >= 0 || e.SegmentMs >= 0
	if !e.RemoteStorage || !rolls {
		return values
	}
	effective := map[string]int64{segmentBytes: e.SegmentBytes, segmentMs: e.SegmentMs}[setting.Name]
	if values[0].Value != "-1" || effective < 0 {
		return values
	}
	return append([]Value{{strconv.FormatInt(effective, 10), FromDefault}}, values...)
}

// inherited returns the values that apply without an override, in order of precedence.
func (s *Schema) inherited(topic string, setting *Setting) (values []Value) {
	for p := range s.matching(topic) {
		if v, ok := p.Configs[setting.Name]; ok {
			values = append(values, Value{v, FromPattern})
			break
		}
	}
	return append(values, s.ResolveBroker(setting)...)
}

// value returns the effective value.
func (s *Schema) value(topic string, own map[string]string, name string) string {
	return s.Resolve(topic, own, s.byName[name])[0].Value
}

// isSet reports whether the effective value comes from anywhere but the built-in default.
func (s *Schema) isSet(topic string, own map[string]string, name string) bool {
	return s.Resolve(topic, own, s.byName[name])[0].Source != FromDefault
}

func (s *Schema) number(topic string, own map[string]string, name string) int64 {
	n, _ := strconv.ParseInt(s.value(topic, own, name), 10, 64) // validated when it was set
	return n
}

func (s *Schema) flag(topic string, own map[string]string, name string) bool {
	return s.value(topic, own, name) == "true"
}

func sortedKeys(m map[string]string) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
