package console

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type topicSettings struct {
	Topic    topicSummary     `json:"topic"`
	Settings []topics.Setting `json:"settings"`
}

func (q *request) allSettings() (*topicSettings, error) {
	t, err := q.topic(acl.DescribeConfigs)
	if err != nil {
		return nil, err
	}
	settings, err := topics.Settings(q.ctx, q.admin, t.Name)
	return &topicSettings{q.summarize(t, nil), settings}, err
}

func getSettings(q *request) (*topicSettings, error) {
	all, err := q.allSettings()
	if err == nil {
		all.Settings = slices.DeleteFunc(all.Settings, func(s topics.Setting) bool { return !q.matches(s.Name) })
	}
	return all, err
}

type section[T any] struct {
	Title    string
	Settings []T
}

// sections groups settings by title. The titles in first come first, and the others as they occur.
func sections[T any](settings []T, first []string, titleOf func(T) string) (all []section[T]) {
	for _, title := range first {
		all = append(all, section[T]{Title: title})
	}
	for _, s := range settings {
		title := titleOf(s)
		i := slices.IndexFunc(all, func(one section[T]) bool { return one.Title == title })
		if i < 0 {
			i = len(all)
			all = append(all, section[T]{Title: title})
		}
		all[i].Settings = append(all[i].Settings, s)
	}
	return slices.DeleteFunc(all, func(one section[T]) bool { return len(one.Settings) == 0 })
}

// markdown matches what a page cannot show of a setting's documentation. Its group is the text of a link.
var markdown = regexp.MustCompile(` See \[[^]]*]\([^)]*\)\.|\[([^]]*)]\([^)]*\)|` + "`")

func plainText(doc string) string { return markdown.ReplaceAllString(doc, "$1") }

type documentedSetting struct {
	topics.Setting
	Doc                  string
	CreationOnly, Unused bool
	Input                string // choice, retention, time, size, integer, number or text
	Choices              []string
}

type settingsView struct {
	Topic    topicSummary
	Sections []section[documentedSetting]
}

// settingsPage also searches the settings' descriptions.
func settingsPage(q *request) (*settingsView, error) {
	all, err := q.allSettings()
	if err != nil {
		return nil, err
	}
	var rows []documentedSetting
	for _, s := range all.Settings {
		row := documentedSetting{Setting: s, Input: "text"}
		if known, ok := q.Metadata.Schema().Setting(s.Name); ok {
			row.Doc = plainText(known.Doc)
			row.CreationOnly = known.CreationOnly
			row.Unused = known.Effect == topicconfig.Stored
			row.Input, row.Choices = inputFor(known)
		}
		if q.matches(row.Name) || q.matches(row.Doc) {
			rows = append(rows, row)
		}
	}
	order := []string{setOnTopic, retentionGroup, compactionGroup, tableGroup, storageGroup, recordsGroup,
		compressionGroup, unusedGroup}
	return &settingsView{Topic: all.Topic, Sections: sections(rows, order, documentedSetting.group)}, nil
}

// The groups of topic settings.
const (
	setOnTopic       = "Set on this topic"
	retentionGroup   = "Retention"
	compactionGroup  = "Compaction"
	tableGroup       = "Remote tier and table"
	storageGroup     = "Storage in Redis"
	recordsGroup     = "Records"
	compressionGroup = "Compression for consumers"
	unusedGroup      = "Accepted for compatibility, without effect"
)

func (s documentedSetting) group() string {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(s.Name, part) })
	}
	switch {
	case s.Source == "topic":
		return setOnTopic
	case s.Unused:
		return unusedGroup
	case has("compaction.", "cleanable.", "delete.retention."):
		return compactionGroup
	case has("retention.", "cleanup."):
		return retentionGroup
	case has("remote."):
		return tableGroup
	case has("segment.", "storage.", ".replicas"):
		return storageGroup
	case has("compression."):
		return compressionGroup
	}
	return recordsGroup
}

func inputFor(s *topicconfig.Setting) (input string, choices []string) {
	switch {
	case s.Type == topicconfig.Boolean:
		return "choice", []string{"true", "false"}
	case s.Choices != nil && s.Type == topicconfig.List:
		return "choice", append(slices.Clone(s.Choices), strings.Join(s.Choices, ","))
	case s.Choices != nil:
		return "choice", s.Choices
	case strings.HasSuffix(s.Name, "retention.ms"):
		return "retention", nil
	case strings.HasSuffix(s.Name, ".ms"):
		return "time", nil
	case strings.HasSuffix(s.Name, ".bytes"):
		return "size", nil
	case s.Type == topicconfig.Int, s.Type == topicconfig.Long:
		return "integer", nil
	case s.Type == topicconfig.Double:
		return "number", nil
	}
	return "text", nil
}

// Typed returns the value as one would type it.
func (s documentedSetting) Typed() string {
	n, _ := strconv.ParseInt(s.Value, 10, 64)
	switch {
	case n == -1 && s.Input == "retention":
		return "forever"
	case n > 0 && (s.Input == "time" || s.Input == "retention"):
		return withUnit(n, []unit{{"d", 86_400_000}, {"h", 3_600_000}, {"m", 60_000}, {"s", 1000}})
	case n > 0 && s.Input == "size":
		return typedSize(n)
	}
	return s.Value
}

type unit struct {
	name string
	size int64
}

// withUnit writes a number exactly, in the first unit that divides it.
func withUnit(n int64, units []unit) string {
	for _, u := range units {
		if n%u.size == 0 {
			return strconv.FormatInt(n/u.size, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

func typedSize(bytes int64) string {
	return withUnit(bytes, []unit{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}})
}
