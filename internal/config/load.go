package config

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/units"
)

const (
	originDefault = "default"
	originFlag    = "flag"
)

// Value is the effective value of one setting.
type Value struct {
	Name   string
	Text   string // secrets are masked
	Origin string // default, file:line, environment, flag, or the setting that it derives from
}

// Given reports whether the value was set, rather than a default or derived from something else.
func (v Value) Given() bool {
	return v.Origin != originDefault && !strings.HasPrefix(strings.TrimPrefix(v.Origin, "inherited "), "from ")
}

// Doc returns the setting's description in Markdown, or "" for a field of a pattern or listener.
func (v Value) Doc() string {
	if row := find(v.Name); row != nil {
		return row.doc
	}
	return ""
}

// Values are the effective values of all settings, in the order of the table.
type Values struct {
	list  []Value
	index map[string]int
}

// All returns the values in the order of the table.
func (v *Values) All() []Value { return v.list }

func (v *Values) put(value Value) {
	if i, ok := v.index[value.Name]; ok {
		v.list[i] = value
		return
	}
	v.index[value.Name] = len(v.list)
	v.list = append(v.list, value)
}

func (v *Values) lookup(name string) (Value, bool) {
	i, ok := v.index[name]
	if !ok {
		return Value{}, false
	}
	return v.list[i], true
}

// Load reads and validates the settings. If any are invalid, the error is a Problems that lists all of them.
func Load(sources Sources) (*Config, *Values, error) {
	entries, problems, err := sources.read()
	if err != nil {
		return nil, nil, err
	}
	if sources.Ephemeral != "" {
		var foreign Problems
		entries, foreign = sources.ephemeralEntries(entries)
		problems = append(problems, foreign...)
	}
	entries, badPaths := sources.resolvePaths(entries)
	problems = append(problems, badPaths...)
	entries, unreadable := readSecrets(entries)
	sources.warn(entries)
	problems = append(problems, refusePlaceholders(entries)...)
	problems = append(problems, unreadable...)
	chosen := map[string]entry{}
	var topics, declared, listeners []entry
	for _, e := range entries {
		switch row := find(e.name); {
		case topicSetting.MatchString(e.name):
			topics = append(topics, e)
		case declaredSetting.MatchString(e.name):
			declared = append(declared, e)
		case listenerSetting.MatchString(e.name):
			listeners = append(listeners, e)
		case row == nil:
			problems = append(problems, e.problem(unknown(e.shown, knownNames(e))))
		default:
			e.text = row.normalize(e.text)
			if message := row.problemWith(e.text); message != "" {
				problems = append(problems, e.problem(message))
				continue
			}
			chosen[row.name] = e
		}
	}
	overrideChild(chosen)

	c, values := &Config{}, &Values{index: map[string]int{}}
	for i := range settings() {
		c.set(&settings()[i], chosen, values)
	}
	var wrong Problems
	c.Topics, wrong = topicPatterns(topics, values)
	problems = append(problems, wrong...)
	problems = append(problems, c.declareTopics(chosen[DeclaredSetting], declared, values)...)
	problems = append(problems, c.addListeners(listeners, values)...)
	c.derive(chosen, values)
	problems = append(problems, c.derivePeers(chosen, values)...)
	c.bindDefaultHosts(sources.InContainer(), values)
	c.fitMemory(sources.MemoryLimit, chosen, values)
	c.divideMemory(chosen, values)
	problems = append(problems, c.Validate()...)
	if len(problems) > 0 {
		return nil, nil, problems
	}
	return c, values, nil
}

// Defaults returns every setting's default, for the default memory budget. It reads no source, and leaves out the values
// that Load derives from others, such as the advertised host.
func Defaults() *Config {
	c := &Config{}
	values := &Values{index: map[string]int{}}
	for i := range settings() {
		c.set(&settings()[i], nil, values)
	}
	c.divideMemory(nil, values)
	return c
}

// set assigns the effective value of one setting: chosen, inherited or default.
func (c *Config) set(row *setting, chosen map[string]entry, values *Values) {
	effective := entry{text: row.def, origin: originDefault}
	if e, ok := chosen[row.name]; ok {
		effective = e
	} else if e, ok := chosen[row.inherits]; ok && row.mayInherit(chosen) {
		effective = e
		effective.origin = "inherited from " + row.inherits
	}
	if row.file != nil {
		*row.file(c) = effective.file
	}
	if effective.text != "" {
		_ = assign(row.field(c), effective.text) // Load never chooses a value that does not parse
	}
	values.put(Value{Name: row.name, Text: row.text(effective.text), Origin: effective.origin})
}

// normalize drops padding and capitals from a value that is valid only without them. A value that is valid as it
// stands, such as a password, is never changed.
func (s *setting) normalize(text string) string {
	if s.canonical != nil {
		return s.canonical(text)
	}
	trimmed := units.Trim(text)
	for _, form := range []string{text, trimmed, strings.ToLower(trimmed)} {
		if form != "" && s.problemWith(form) == "" {
			return form
		}
	}
	return text
}

// problemWith describes why text is not a valid value of the setting, or returns "".
func (s *setting) problemWith(text string) string {
	field := s.field(&Config{})
	if err := assign(field, text); err != nil {
		return err.Error()
	}
	if s.check != nil {
		return s.check(deref(field))
	}
	return ""
}

// derive fills the fields that depend on other settings.
func (c *Config) derive(chosen map[string]entry, values *Values) {
	if c.Broker.AdvertisedHost == "" {
		c.Broker.AdvertisedHost = defaultAdvertisedHost(c.Broker.Host)
		values.put(Value{
			Name: "korvet.broker.advertised-host", Text: c.Broker.AdvertisedHost, Origin: "from korvet.broker.host",
		})
	}
	_, c.Broker.ExplicitProduceTimeout = chosen["korvet.broker.produce-timeout"]
	_, c.Broker.Explicit.BatchBytes = chosen["korvet.broker.max-batch-decompressed-bytes"]
	_, c.Broker.Explicit.BatchRecords = chosen["korvet.broker.max-batch-records"]
	_, c.Broker.Explicit.RequestBytes = chosen["korvet.broker.max-request-bytes"]
	c.Redis.Namespace, c.Messages.Namespace = c.Namespace, c.Namespace
	c.Redis.Configured = c.Redis.Cluster || c.Redis.Sentinel.Master != "" || c.Redis.hasLogin()
	c.Messages.Configured = c.Messages.Cluster != c.Redis.Cluster || c.Messages.Sentinel != c.Redis.Sentinel
	for _, field := range []string{"uri", "host", "port"} {
		_, named := chosen["korvet.redis."+field]
		if named && field == "port" && (c.Redis.Child || c.Redis.Peers.Enabled()) {
			c.Redis.ChildPort, named = c.Redis.Port, false
		}
		c.Redis.Configured = c.Redis.Configured || named
		_, named = chosen["korvet.storage.local.redis."+field]
		c.Messages.Configured = c.Messages.Configured || named
	}
	c.deriveChildSyncs(chosen, values)
}

func (e entry) problem(message string) Problem {
	text := redact.URI(e.text)
	if row := find(e.name); row != nil {
		text = row.text(e.text)
	} else if redact.IsSecretName(e.shown) || e.resemblesSecret() {
		text = mask // it may be a misspelt secret
	}
	return Problem{Name: e.shown, Value: text, Origin: e.origin, Message: message}
}

// resemblesSecret reports whether the known name that is nearest to e's belongs to a secret.
func (e entry) resemblesSecret() bool {
	names := knownNames(e)
	i := slices.Index(names, nearest(e.shown, names))
	return i >= 0 && settings()[i].secret
}

func find(name string) *setting {
	for i := range settings() {
		if settings()[i].name == name {
			return &settings()[i]
		}
	}
	return nil
}

// knownNames lists all setting names as e's source spells them.
func knownNames(e entry) []string {
	var names []string
	for _, row := range settings() {
		switch {
		case e.env:
			names = append(names, row.envName())
		case e.origin == "flag":
			names = append(names, "--"+row.name)
		default:
			names = append(names, row.name)
		}
	}
	return names
}
