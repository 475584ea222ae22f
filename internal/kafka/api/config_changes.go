package api

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

// configChange replaces (AlterConfigs) or edits (IncrementalAlterConfigs) one resource's settings.
type configChange struct {
	kind       kmsg.ConfigResourceType
	name       string
	replaceAll bool
	settings   []settingChange
}

// settingChange is an operation on one setting.
type settingChange struct {
	name  string
	op    kmsg.IncrementalAlterConfigOp
	value *string
}

func resourceKey(kind kmsg.ConfigResourceType, name string) string {
	return fmt.Sprintf("%d:%s", kind, name)
}

// changeConfigs applies one resource's change atomically.
func (h *configHandler) changeConfigs(c *call, change *configChange, validateOnly bool) error {
	if err := change.check(); err != nil {
		return err
	}
	switch change.kind {
	case kmsg.ConfigResourceTypeTopic:
		if change.name == "" {
			return refuse(kerr.InvalidRequest, "Default topic resources are not allowed.")
		}
		if err := checkTopicName(change.name); err != nil {
			return err
		}
		apply := func(t *metadata.Topic) (int32, map[string]string, error) {
			configs, err := h.changedConfigs(c, t, change)
			return t.Partitions, configs, err
		}
		return h.editor.alterTopic(c.ctx, change.name, validateOnly, apply)
	case kmsg.ConfigResourceTypeBroker:
		return h.changeBrokerConfigs(c.ctx, change, validateOnly)
	case kmsg.ConfigResourceTypeBrokerLogger:
		return h.changeLoggers(change, validateOnly)
	case kmsg.ConfigResourceTypeGroupConfig:
		return h.changeGroupConfigs(c.ctx, change, validateOnly)
	case kmsg.ConfigResourceTypeClientMetrics:
		return refuse(kerr.InvalidRequest,
			"Metrics of clients are not collected in this version: there are no subscriptions.")
	}
	return unsupportedResource(change.kind)
}

// check performs the checks that apply to every resource type.
func (c *configChange) check() error {
	if duplicates := repeated(c.settings, func(s *settingChange) string { return s.name }); len(duplicates) > 0 {
		return refuse(kerr.InvalidRequest, "Error due to duplicate config keys: %s",
			strings.Join(slices.Sorted(maps.Keys(duplicates)), ","))
	}
	for _, s := range c.settings {
		if s.op < kmsg.IncrementalAlterConfigOpSet || s.op > kmsg.IncrementalAlterConfigOpSubtract {
			return refuse(kerr.InvalidRequest, "Unknown operation %d for config %s", s.op, s.name)
		}
		if s.value == nil && s.op != kmsg.IncrementalAlterConfigOpDelete {
			return refuse(kerr.InvalidRequest, "Null value not supported for : %s", s.name)
		}
	}
	return nil
}

// changedConfigs returns the topic's overrides after the change.
func (h *configHandler) changedConfigs(c *call, t *metadata.Topic, change *configChange) (map[string]string, error) {
	wanted := map[string]string{}
	if !change.replaceAll {
		wanted = h.schema.Chosen(t.Name, t.Configs)
	}
	for _, s := range change.settings {
		if err := h.changeSetting(t, wanted, s); err != nil {
			return nil, err
		}
	}

	if err := h.editor.keepViewSettings(c, t, change, wanted); err != nil {
		return nil, err
	}
	if err := h.editor.checkValueLengths(wanted); err != nil {
		return nil, err
	}
	stored, err := h.schema.Alter(t.Name, t.Configs, wanted)
	if err != nil {
		return nil, refuse(kerr.InvalidConfig, "%v", err)
	}
	if err := h.schema.CheckHistoryKept(t.Name, t.Configs, stored); err != nil && h.mayHaveHistory(c.ctx, t) {
		return nil, refuse(kerr.InvalidConfig, "%v", err)
	}
	return stored, h.editor.checkNewTable(c.ctx, t, stored)
}

// mayHaveHistory reports whether a topic's table has rows that have left the log, or cannot be read.
func (h *configHandler) mayHaveHistory(ctx context.Context, t *metadata.Topic) bool {
	ctx, cancel := context.WithTimeout(ctx, historyWait)
	defer cancel()
	return h.history != nil && !h.history(ctx, t).Empty()
}

func (h *configHandler) changeSetting(t *metadata.Topic, wanted map[string]string, s settingChange) error {
	switch s.op {
	case kmsg.IncrementalAlterConfigOpSet:
		wanted[s.name] = *s.value
		return nil
	case kmsg.IncrementalAlterConfigOpDelete:
		delete(wanted, s.name)
		return nil
	}
	setting, ok := h.schema.Setting(s.name)
	if !ok {
		return &topicconfig.InvalidError{Name: s.name}
	}
	value, err := changeList(setting.Type, h.schema.Resolve(t.Name, wanted, setting)[0].Value, s)
	if err == nil {
		wanted[s.name] = value
	}
	return err
}

// changeList applies an APPEND or SUBTRACT operation to a list value.
func changeList(t topicconfig.Type, value string, s settingChange) (string, error) {
	if t != topicconfig.List {
		return "", refuse(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", s.op, s.name)
	}
	items := topicconfig.SplitList(value)
	for _, w := range topicconfig.SplitList(*s.value) {
		has := slices.Contains(items, w)
		switch {
		case s.op == kmsg.IncrementalAlterConfigOpAppend && !has:
			items = topicconfig.AppendItem(s.name, items, w)
		case s.op == kmsg.IncrementalAlterConfigOpSubtract && has:
			items = slices.DeleteFunc(items, func(have string) bool { return have == w })
		}
	}
	return strings.Join(items, ","), nil
}
