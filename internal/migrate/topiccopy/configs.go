package topiccopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// readSettings reads all settings of one topic.
func readSettings(ctx context.Context, c *migrate.Cluster, name string) (migrate.Settings, error) {
	all, err := migrate.ReadSettings(ctx, c.Client, migrate.SettingsQuery{Topics: []string{name}, WithPinned: true})
	settings, described := all[name]
	if !described {
		settings.Err = cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	if settings.Err != nil {
		return settings, fmt.Errorf("describe settings of %s: %w", name, settings.Err)
	}
	return settings, nil
}

// The dictionary setting is valid only with the codec zstd.
const (
	codecSetting      = "storage.compression.type"
	dictionarySetting = "storage.compression.dictionary.enabled"
)

// targetConfigs merges the source's overrides with the requested settings. It omits the overrides that the target's
// cluster does not support, and returns their names in unknown.
func (m *Migration) targetConfigs(ctx context.Context) (configs map[string]string, unknown []string, err error) {
	source, err := readSettings(ctx, m.o.From, m.source.Name)
	if err != nil {
		return nil, nil, err
	}
	if m.o.To != m.o.From {
		unknown, err = m.unknownConfigs(ctx, source.Own)
		if err != nil {
			return nil, nil, err
		}
	}

	configs = map[string]string{}
	for _, name := range source.Own {
		// The copy of a mirror or a materialized view is an ordinary topic.
		marksKind := strings.HasPrefix(name, "mirror.") || name == topicconfig.MaterializedViewName
		if !slices.Contains(unknown, name) && !marksKind {
			configs[name] = source.Values[name]
		}
	}
	for name, value := range m.o.Configs {
		configs[name] = *value
	}
	if codec, set := configs[codecSetting]; set && codec != "zstd" && m.o.Configs[dictionarySetting] == nil {
		delete(configs, dictionarySetting)
	}
	return configs, unknown, m.addPinned(ctx, configs, source.Select(source.Pinned))
}

// checkRetention refuses a requested retention that a new target with these settings would ignore.
func (m *Migration) checkRetention(values map[string]string) error {
	requested := map[string]string{}
	for name, value := range m.o.Configs {
		requested[name] = *value
	}

	effective := topicconfig.Described(m.o.Target, values)
	return effective.CheckRetention(requested)
}

// unknownConfigs lists the settings that the target's cluster does not report for a new topic.
func (m *Migration) unknownConfigs(ctx context.Context, own []string) ([]string, error) {
	known, err := m.newTopicConfigs(ctx, nil)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, name := range own {
		if _, ok := known[name]; !ok && len(known) > 0 { // old brokers report none
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// logAppendTime is the value of message.timestamp.type that replaces timestamps with the append time.
const logAppendTime = "LogAppendTime"

// checkTimestamps rejects a target that would replace all timestamps, unless Options.AppendTime allows it.
func (m *Migration) checkTimestamps(ctx context.Context) error {
	target, err := readSettings(ctx, m.o.To, m.o.Target)
	if err != nil {
		return err
	}
	if target.Values["message.timestamp.type"] == logAppendTime && !m.o.AppendTime {
		return fmt.Errorf("topic %s has message.timestamp.type=%s: all records would get the time of the migration; "+
			"set CreateTime, or pass --allow-log-append-time", m.o.Target, logAppendTime)
	}
	return m.checkAppendHeader(ctx, target.Values)
}

// appendHeader is the setting that adds a header to fetched records, and therefore to the copies.
const appendHeader = "log.append.timestamp.header"

// checkAppendHeader rejects target settings that would add the header to records that already got it from the source.
func (m *Migration) checkAppendHeader(ctx context.Context, target map[string]string) error {
	if target[appendHeader] != "true" {
		return nil
	}
	source, err := readSettings(ctx, m.o.From, m.source.Name)
	if err != nil || source.Values[appendHeader] != "true" {
		return err
	}
	return fmt.Errorf("%s=true at the source and at the target: records would have the header twice; "+
		"with --config %s=false the copy keeps the source's append times, or set it to false at the source",
		appendHeader, appendHeader)
}
