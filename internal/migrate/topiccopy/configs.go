package topiccopy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/migrate"
)

// effectiveConfigs reads a topic's settings, including defaults.
func effectiveConfigs(ctx context.Context, c *migrate.Cluster, name string) (map[string]string, error) {
	return topicConfigs(ctx, c, name, false)
}

// topicConfigs reads all of a topic's settings or, with own, only its overrides.
func topicConfigs(ctx context.Context, c *migrate.Cluster, name string, own bool) (map[string]string, error) {
	return matchingConfigs(ctx, c, name, func(config kadm.Config) bool {
		return !own || config.Source == kmsg.ConfigSourceDynamicTopicConfig
	})
}

func matchingConfigs(ctx context.Context, c *migrate.Cluster, name string, match func(kadm.Config) bool) (map[string]string, error) {
	described, err := c.Admin.DescribeTopicConfigs(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("describe settings of %s: %w", name, err)
	}
	one, err := described.On(name, nil)
	if err == nil {
		err = one.Err
	}
	if err != nil {
		return nil, fmt.Errorf("describe settings of %s: %w", name, err)
	}
	values := map[string]string{}
	for _, config := range one.Configs {
		if match(config) {
			values[config.Key] = config.MaybeValue()
		}
	}
	return values, nil
}

// The dictionary setting is valid only with the codec zstd.
const (
	codecSetting      = "storage.compression.type"
	dictionarySetting = "storage.compression.dictionary.enabled"
)

// targetConfigs merges the source's overrides with the requested settings. It omits the overrides that the target's
// cluster does not support, and returns their names in unknown.
func (m *Migration) targetConfigs(ctx context.Context) (configs map[string]*string, unknown []string, err error) {
	own, err := topicConfigs(ctx, m.o.From, m.source.Name, true)
	if err != nil {
		return nil, nil, err
	}
	if m.o.To != m.o.From {
		unknown, err = m.unknownConfigs(ctx, own)
		if err != nil {
			return nil, nil, err
		}
	}
	configs = map[string]*string{}
	for name, value := range own {
		if !slices.Contains(unknown, name) && !strings.HasPrefix(name, "mirror.") { // a mirror's copy is no mirror
			configs[name] = &value
		}
	}
	maps.Copy(configs, m.o.Configs)
	if codec := configs[codecSetting]; codec != nil && *codec != "zstd" && m.o.Configs[dictionarySetting] == nil {
		delete(configs, dictionarySetting)
	}
	return configs, unknown, m.addPinned(ctx, configs)
}

// unknownConfigs lists the settings that the target's cluster does not report for a new topic.
func (m *Migration) unknownConfigs(ctx context.Context, own map[string]string) ([]string, error) {
	known, err := m.newTopicConfigs(ctx, nil)
	if err != nil {
		return nil, err
	}
	var names []string
	for name := range own {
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
	configs, err := effectiveConfigs(ctx, m.o.To, m.o.Target)
	if err != nil {
		return err
	}
	if configs["message.timestamp.type"] == logAppendTime && !m.o.AppendTime {
		return fmt.Errorf("topic %s has message.timestamp.type=%s: all records would get the time of the migration; "+
			"set CreateTime, or pass --allow-log-append-time", m.o.Target, logAppendTime)
	}
	return m.checkAppendHeader(ctx, configs)
}

// appendHeader is the setting that adds a header to fetched records, and therefore to the copies.
const appendHeader = "log.append.timestamp.header"

// checkAppendHeader rejects target settings that would add the header to records that already got it from the source.
func (m *Migration) checkAppendHeader(ctx context.Context, target map[string]string) error {
	if target[appendHeader] != "true" {
		return nil
	}
	source, err := effectiveConfigs(ctx, m.o.From, m.source.Name)
	if err != nil || source[appendHeader] != "true" {
		return err
	}
	return fmt.Errorf("%s=true at the source and at the target: records would have the header twice; "+
		"with --config %s=false the copy keeps the source's append times, or set it to false at the source",
		appendHeader, appendHeader)
}
