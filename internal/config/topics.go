package config

import (
	"errors"
	"fmt"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
)

const (
	topicsName  = "korvet.topics"
	maxPatterns = 1000
)

var topicSetting = regexp.MustCompile(`^korvet\.topics\[(\d{1,9})\]\.(.+)$`)

// topicField is one field of a pattern.
type topicField struct {
	name string
	doc  string
	set  func(*TopicPattern, string) error
}

var topicFields = []topicField{
	{name: "name", doc: "Glob of topic names: `*` is any text, `?` any character.", set: setPatternName},
	{name: "auto-create", doc: "Whether a matching topic is created when a client requests it.",
		set: func(p *TopicPattern, text string) error {
			b, err := parseBool(text)
			p.AutoCreate = &b
			return err
		}},
	{name: "partitions", doc: "Default partition count of matching topics.",
		set: func(p *TopicPattern, text string) error {
			partitions, err := parsePartitions(text)
			p.Partitions = &partitions
			return err
		}},
	{name: "compression", doc: "Default `compression.type`, the codec of fetched batches: producer, none, gzip, " +
		"snappy, lz4 or zstd.",
		set: patternWord("compression.type",
			oneOf("producer", "none", "uncompressed", "gzip", "snappy", "lz4", "zstd"))},
	{name: "storage-compression-type", doc: "Default codec of their values in Redis: none, gzip, snappy, lz4 or zstd.",
		set: patternWord("storage.compression.type", storageCodecs)},
	{name: "storage-layout", doc: "Default `storage.layout`: record, batch or shared.",
		set: patternWord("storage.layout", storageLayouts)},
	{name: "retention-time", doc: "Default `retention.ms`, as a duration. -1 means no limit.",
		set: patternTime("retention.ms", -1)},
	{name: "table-retention-time",
		doc: "`remote.storage.iceberg.retention.ms` of topics that get a table from now on, and of mirrors at their " +
			"cutover, as a duration. -1 means no limit. It is left out for a compacted topic, and for one that keeps its " +
			"records for longer.",
		set: patternTime(topicconfig.TableRetention, -1)},
	{name: "retention-bytes", doc: "Default `retention.bytes`. -1 means no limit.",
		set: patternBytes("retention.bytes", -1, math.MaxInt64)},
	{name: "local-retention-time",
		doc: "Default `local.retention.ms`, as a duration. -2 uses `retention.ms`, and -1 means no limit.",
		set: patternLocalTime},
	{name: "local-retention-bytes",
		doc: "Default `local.retention.bytes`. -2 uses `retention.bytes`, and -1 means no limit.",
		set: patternLocalBytes},
	{name: "min-insync-replicas", doc: "Default `min.insync.replicas`.",
		set: func(p *TopicPattern, text string) error {
			n, err := units.ParseInt(text, 32)
			if err == nil && n < 1 {
				err = errors.New("must be at least 1")
			}
			p.put("min.insync.replicas", strconv.FormatInt(n, 10))
			return err
		}},
	{name: "segment-time", doc: "Default `segment.ms`, as a duration.", set: patternTime("segment.ms", 1)},
	{name: "segment-bytes", doc: "Default `segment.bytes`. -1 keeps each partition in one stream.",
		set: patternBytes("segment.bytes", 1<<20, math.MaxInt32)},
	{name: "remote-storage-enabled", doc: "Default `remote.storage.enable` for new topics that are not " +
		"internal. Existing topics keep their value. `true` requires a remote tier, and `false` " +
		"also prevents [overflow](../guides/memory.md#overflow).",
		set: func(p *TopicPattern, text string) error {
			b, err := parseBool(text)
			p.put("remote.storage.enable", strconv.FormatBool(b))
			return err
		}},
	{name: "remote-value-format", doc: "Default `remote.storage.iceberg.value.format`: raw, auto, json or schema.",
		set: func(p *TopicPattern, text string) error {
			text = strings.ToLower(text)
			if !slices.Contains([]string{"raw", "auto", "json", "schema"}, text) {
				return errors.New("must be raw, auto, json or schema")
			}
			p.put("remote.storage.iceberg.value.format", text)
			return nil
		}},
}

func parsePartitions(text string) (int32, error) {
	n, err := units.ParseInt(text, 32)
	if err == nil && (n < 1 || n > 10_000) {
		err = errors.New("must be 1 to 10000")
	}
	return int32(n), err
}

// patternWord sets a topic setting to one of the words that check accepts, given in any case.
func patternWord(setting string, check func(any) string) func(*TopicPattern, string) error {
	return func(p *TopicPattern, text string) error {
		text = strings.ToLower(text)
		if reason := check(text); reason != "" {
			return errors.New(reason)
		}
		p.put(setting, text)
		return nil
	}
}

// patternTime sets a topic setting to a duration in ms, with a minimum.
func patternTime(setting string, low int64) func(*TopicPattern, string) error {
	return func(p *TopicPattern, text string) error {
		parse := units.ParseMillis
		if topicconfig.IsRetention(setting) {
			parse = units.ParseRetention
		}

		d, err := parse(text)
		if err == nil && d.Milliseconds() < low {
			err = fmt.Errorf("must be at least %d ms", low)
		}
		p.put(setting, strconv.FormatInt(d.Milliseconds(), 10))
		return err
	}
}

// patternBytes sets a topic setting to a size within bounds, or to -1.
func patternBytes(setting string, low, high int64) func(*TopicPattern, string) error {
	return func(p *TopicPattern, text string) error {
		parse := units.ParseSize
		if topicconfig.IsRetention(setting) {
			parse = units.ParseRetentionSize
		}

		n, err := parse(text)
		if err == nil && n != -1 && (n < low || n > high) {
			err = fmt.Errorf("must be -1, or %d to %d bytes", max(0, low), high)
		}
		p.put(setting, strconv.FormatInt(n, 10))
		return err
	}
}

// patternLocalTime and patternLocalBytes also accept -2, which means the topic's total retention.
func patternLocalTime(p *TopicPattern, text string) error {
	if text == "-2" {
		p.put("local.retention.ms", text)
		return nil
	}
	return patternTime("local.retention.ms", -1)(p, text)
}

func patternLocalBytes(p *TopicPattern, text string) error {
	if text == "-2" {
		p.put("local.retention.bytes", text)
		return nil
	}
	return patternBytes("local.retention.bytes", 0, math.MaxInt64)(p, text)
}

func (p *TopicPattern) put(setting, value string) {
	if p.Configs == nil {
		p.Configs = map[string]string{}
	}
	p.Configs[setting] = value
}

func setPatternName(p *TopicPattern, text string) error {
	if _, err := path.Match(text, ""); err != nil || text == "" || strings.ContainsAny(text, `[]\/`) {
		return errors.New("must be a topic's name or a pattern with * and ?")
	}
	if len(units.SplitList(text)) > 1 {
		return errors.New("matches no topic, because it has a comma, semicolon or space: give each name a pattern of its own")
	}
	p.Name = text
	return nil
}

// topicPatterns builds the patterns from korvet.topics[n].* entries. A later entry wins.
func topicPatterns(entries []entry, v *Values) ([]TopicPattern, Problems) {
	var patterns []TopicPattern
	var problems Problems
	for _, e := range entries {
		m := topicSetting.FindStringSubmatch(e.name)
		n, err := strconv.Atoi(m[1])
		field := findTopicField(m[2])
		switch {
		case err != nil || n >= maxPatterns:
			problems = append(problems, e.problem(fmt.Sprintf("at most %d patterns are allowed", maxPatterns)))
			continue
		case field == nil:
			problems = append(problems, e.problem(unknown(m[2], topicFieldNames())))
			continue
		}
		for len(patterns) <= n {
			patterns = append(patterns, TopicPattern{})
		}
		if err := field.set(&patterns[n], units.Trim(e.text)); err != nil {
			problems = append(problems, e.problem(err.Error()))
		}
		v.put(Value{Name: e.name, Text: e.text, Origin: e.origin})
	}
	for n, p := range patterns {
		name := fmt.Sprintf("%s[%d].name", topicsName, n)
		if _, tried := v.lookup(name); p.Name == "" && !tried {
			problems = append(problems,
				Problem{Name: name, Message: "is missing: each pattern needs one, and numbers have no gaps"})
		}
	}
	return patterns, problems
}

func findTopicField(name string) *topicField {
	for i := range topicFields {
		if topicFields[i].name == name {
			return &topicFields[i]
		}
	}
	return nil
}

func topicFieldNames() []string {
	var names []string
	for _, f := range topicFields {
		names = append(names, f.name)
	}
	return names
}
