package api

import (
	"cmp"
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
)

// maxGroupName bounds the name of a group with settings, in bytes: every broker holds it in memory.
const maxGroupName = 1024

func checkGroupResource(name string) error {
	switch {
	case name == "":
		return refuse(kerr.InvalidRequest, "Group name must not be empty")
	case len(name) > maxGroupName:
		return refuse(kerr.InvalidRequest, "The group's name has %d bytes, more than %d.", len(name), maxGroupName)
	}
	return nil
}

// groupConfigs lists a group's settings.
func (h *configHandler) groupConfigs(group string) (configs, error) {
	if err := checkGroupResource(group); err != nil {
		return nil, err
	}
	own := h.configs.Config(metadata.GroupConfigs, group)
	var list configs
	for _, s := range groupSettings() {
		r := newConfig(s.name, s.typ, s.value, kmsg.ConfigSourceDefaultConfig, "")
		if v, ok := own[s.name]; ok {
			r.Value, r.Source = &v, kmsg.ConfigSourceGroupConfig
			r.IsDefault = false
			r.ConfigSynonyms = append(r.ConfigSynonyms, kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
				Name: s.name, Value: &v, Source: kmsg.ConfigSourceGroupConfig,
			})
		}
		r.ConfigSynonyms = append(r.ConfigSynonyms, h.groupDefault(&s))
		if len(r.ConfigSynonyms) == 1 {
			r.Value, r.Source = r.ConfigSynonyms[0].Value, r.ConfigSynonyms[0].Source
			r.IsDefault = r.Source == kmsg.ConfigSourceDefaultConfig
		}
		list = append(list, r)
	}
	return list, nil
}

// groupDefault returns the synonym for a group setting's default, which comes from the broker setting if there is one.
func (h *configHandler) groupDefault(s *groupSetting) kmsg.DescribeConfigsResponseResourceConfigConfigSynonym {
	d := kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
		Name: s.broker, Value: &s.value, Source: kmsg.ConfigSourceDefaultConfig,
	}
	if s.broker == "" {
		d.Name = s.name
		return d
	}
	for _, b := range h.brokerSettings {
		if b.Name == s.broker {
			d.Value = &b.Value
			if b.Set {
				d.Source = kmsg.ConfigSourceStaticBrokerConfig
			}
		}
	}
	return d
}

// changeGroupConfigs changes a group's settings. The group need not exist.
func (h *configHandler) changeGroupConfigs(ctx context.Context, change *configChange, validateOnly bool) error {
	if err := checkGroupResource(change.name); err != nil {
		return err
	}
	err := h.alterConfig(ctx, metadata.GroupConfigs, change, validateOnly, func(wanted map[string]string) error {
		for _, s := range change.settings {
			if s.op == kmsg.IncrementalAlterConfigOpDelete {
				delete(wanted, s.name)
				continue
			}
			if s.op != kmsg.IncrementalAlterConfigOpSet {
				return refuse(kerr.InvalidConfig, "Can't %s to key %s: set its whole value.", s.op, s.name)
			}
			canonical, err := parseGroupConfig(s.name, *s.value, h.brokerSettings)
			if err != nil {
				return err
			}
			wanted[s.name] = canonical
		}
		return h.checkStreamsTimeouts(wanted)
	})
	for _, s := range change.settings {
		if err == nil && s.name == ignoredGroupSetting && s.op == kmsg.IncrementalAlterConfigOpSet {
			h.log.Warn(ignoredGroupSetting+" has no effect: members of a share group get their partitions at once",
				"group", change.name)
		}
	}
	return err
}

// checkStreamsTimeouts refuses a group's settings if its members would expire between two heartbeats.
func (h *configHandler) checkStreamsTimeouts(own map[string]string) error {
	const heartbeat, session = "streams.heartbeat.interval.ms", "streams.session.timeout.ms"

	ms := map[string]int{}
	for _, s := range groupSettings() {
		if s.name == heartbeat || s.name == session {
			ms[s.name], _ = strconv.Atoi(cmp.Or(own[s.name], *h.groupDefault(&s).Value)) // both are validated
		}
	}

	if ms[heartbeat] >= ms[session] {
		return refuse(kerr.InvalidConfig, "%s (%d) must be below %s (%d).", heartbeat, ms[heartbeat], session, ms[session])
	}
	return nil
}
