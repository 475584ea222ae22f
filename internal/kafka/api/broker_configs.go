package api

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

// A broker exposes its own configuration, most of which is read-only, and the defaults of topic settings, all of which
// are dynamic (KIP-226). Dynamic values are stored per resource: for one broker, or for all brokers under the empty
// name.

// brokerSetting looks up a broker setting by its Kafka name.
func (h *configHandler) brokerSetting(name string) (BrokerSetting, bool) {
	if i := slices.IndexFunc(h.brokerSettings, func(s BrokerSetting) bool { return s.Name == name }); i >= 0 {
		return h.brokerSettings[i], true
	}
	s, ok := h.schema.BrokerSetting(name)
	if !ok {
		return BrokerSetting{}, false
	}
	return topicDefault(h.schema, s), true
}

// topicDefault is the broker setting that gives a topic setting's default.
func topicDefault(schema *topicconfig.Schema, s *topicconfig.Setting) BrokerSetting {
	static := schema.ResolveBroker(s)
	for static[0].Source == topicconfig.FromBroker || static[0].Source == topicconfig.FromCluster {
		static = static[1:]
	}
	return BrokerSetting{
		Name: s.BrokerName, Type: s.Type, Value: static[0].Value, Set: static[0].Source != topicconfig.FromDefault,
		Doc:   s.Doc,
		Parse: s.Parse,
	}
}

// brokerConfigs lists this broker's settings, each with its synonyms in order of precedence.
func (h *configHandler) brokerConfigs() configs {
	own := h.configs.Config(metadata.BrokerConfigs, strconv.Itoa(int(h.cluster.Self().ID)))
	all := h.configs.Config(metadata.BrokerConfigs, metadata.AllBrokers)
	shown := slices.Clone(h.brokerSettings)
	for _, s := range h.schema.Settings() {
		if s.BrokerName != "" {
			shown = append(shown, topicDefault(h.schema, &s))
		}
	}
	list := make(configs, 0, len(shown))
	for i := range shown {
		s := &shown[i]
		var synonyms []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
		add := func(value string, source kmsg.ConfigSource) {
			synonyms = append(synonyms, kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
				Name: s.Name, Value: s.shown(value), Source: source,
			})
		}
		if v, ok := own[s.Name]; ok {
			add(v, kmsg.ConfigSourceDynamicBrokerConfig)
		}
		if v, ok := all[s.Name]; ok {
			add(v, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
		}
		if s.Set {
			add(s.Value, kmsg.ConfigSourceStaticBrokerConfig)
		} else {
			add(s.Value, kmsg.ConfigSourceDefaultConfig)
		}
		list = append(list, s.config(synonyms))
	}
	slices.SortFunc(list, func(x, y kmsg.DescribeConfigsResponseResourceConfig) int {
		return strings.Compare(x.Name, y.Name)
	})
	return list
}

// allBrokersConfigs lists the cluster-wide dynamic settings.
func (h *configHandler) allBrokersConfigs() configs {
	var list configs
	all := h.configs.Config(metadata.BrokerConfigs, metadata.AllBrokers)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		s, ok := h.brokerSetting(name)
		if !ok { // stored by another korvet version
			continue
		}
		value := s.shown(all[name])
		list = append(list, s.config([]kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
			{Name: name, Value: value, Source: kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		}))
	}
	return list
}

// shown returns value, or nil if the setting is sensitive.
func (s *BrokerSetting) shown(value string) *string {
	if s.Sensitive {
		return nil
	}
	return &value
}

// config builds the setting's DescribeConfigs entry. The first synonym is the effective value.
func (s *BrokerSetting) config(
	synonyms []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym,
) kmsg.DescribeConfigsResponseResourceConfig {
	r := newConfig(s.Name, s.Type, "", synonyms[0].Source, s.Doc)
	r.Value, r.ConfigSynonyms = synonyms[0].Value, synonyms
	r.ReadOnly, r.IsSensitive = s.Parse == nil, s.Sensitive
	return r
}

// changeBrokerConfigs changes the dynamic settings of this broker or the cluster-wide ones.
func (h *configHandler) changeBrokerConfigs(ctx context.Context, change *configChange, validateOnly bool) error {
	if change.name != metadata.AllBrokers {
		if err := h.checkBroker(change.name); err != nil {
			return err
		}
	}
	return h.alterConfig(ctx, metadata.BrokerConfigs, change, validateOnly, func(wanted map[string]string) error {
		for _, s := range change.settings {
			if err := h.changeBrokerSetting(wanted, s); err != nil {
				return err
			}
		}
		if err := h.checkPools(change.name, wanted); err != nil {
			return err
		}
		return h.checkTopicDefaults(change.name, wanted)
	})
}

// checkPools rejects a thread count below half or above twice the current one. As in Kafka's DynamicBrokerConfig, a
// cluster-wide change is compared only with the broker that receives the request.
func (h *configHandler) checkPools(name string, wanted map[string]string) error {
	own := h.configs.Config(metadata.BrokerConfigs, strconv.Itoa(int(h.cluster.Self().ID)))
	all := h.configs.Config(metadata.BrokerConfigs, metadata.AllBrokers)
	for i := range h.brokerSettings {
		s := &h.brokerSettings[i]
		if !s.Pool {
			continue
		}
		before, after := s.threads(own, all), s.threads(wanted, all)
		if name == metadata.AllBrokers {
			after = s.threads(own, wanted)
		}
		reason := ""
		switch {
		case after < before/2:
			reason = "value should be at least half the current value"
		case after > 2*before:
			reason = "value should not be greater than double the current value"
		default:
			continue
		}
		return refuse(kerr.InvalidRequest, "Dynamic thread count update validation failed for %s=%d, %s %d",
			s.Name, after, reason, before)
	}
	return nil
}

// threads returns the effective thread count, given the per-broker and the cluster-wide dynamic settings.
func (s *BrokerSetting) threads(own, all map[string]string) int64 {
	for _, from := range []map[string]string{own, all} {
		if value, ok := from[s.Name]; ok {
			if n, err := strconv.ParseInt(value, 10, 64); err == nil {
				return n
			}
		}
	}
	n, _ := strconv.ParseInt(s.Value, 10, 64) // validated when the configuration was loaded
	return n
}

// errNothingToStore aborts a valid change that is a no-op or validate-only.
var errNothingToStore = errors.New("nothing to store")

// alterConfig changes the dynamic settings of a broker or group. apply edits a copy of the settings in place.
func (h *configHandler) alterConfig(
	ctx context.Context, kind metadata.ConfigKind, change *configChange, validateOnly bool,
	apply func(map[string]string) error,
) error {
	err := h.configs.AlterConfig(ctx, kind, change.name, func(current map[string]string) (map[string]string, error) {
		wanted := map[string]string{}
		if !change.replaceAll {
			maps.Copy(wanted, current)
		}
		if err := apply(wanted); err != nil {
			return nil, err
		}
		if err := h.editor.checkValueLengths(wanted); err != nil {
			return nil, err
		}
		if validateOnly || maps.Equal(wanted, current) {
			return nil, errNothingToStore
		}
		return wanted, nil
	})
	if errors.Is(err, errNothingToStore) {
		return nil
	}
	return err
}

func (h *configHandler) changeBrokerSetting(wanted map[string]string, s settingChange) error {
	setting, ok := h.brokerSetting(s.name)
	switch {
	case s.op == kmsg.IncrementalAlterConfigOpDelete && (!ok || setting.Parse != nil):
		delete(wanted, s.name) // also removes settings stored by another korvet version
		return nil
	case !ok:
		return refuse(kerr.InvalidRequest, "Unknown or unsupported broker setting: %s", s.name)
	case setting.Parse == nil:
		return refuse(kerr.InvalidRequest, "Cannot update these configs dynamically: [%s]", s.name)
	}
	value := *s.value
	if s.op != kmsg.IncrementalAlterConfigOpSet {
		current, ok := wanted[s.name]
		if !ok {
			current = setting.Value
		}
		var err error
		value, err = changeList(setting.Type, current, s)
		if err != nil {
			return err
		}
	}
	canonical, err := setting.Parse(value)
	if err != nil {
		return refuse(kerr.InvalidRequest, "%v", withBrokerName(err, s.name))
	}
	wanted[s.name] = canonical
	return nil
}

// withBrokerName makes a topic setting's validation error use the broker-level name.
func withBrokerName(err error, name string) error {
	if invalid, ok := err.(*topicconfig.InvalidError); ok {
		return &topicconfig.InvalidError{Name: name, Value: invalid.Value, Reason: invalid.Reason}
	}
	return err
}

// checkTopicDefaults checks that the topic defaults would be consistent with each other after the change.
func (h *configHandler) checkTopicDefaults(name string, wanted map[string]string) error {
	d := topicconfig.Dynamic{Cluster: h.topicDefaults(h.configs.Config(metadata.BrokerConfigs, metadata.AllBrokers))}
	if name == metadata.AllBrokers {
		d.Cluster = h.topicDefaults(wanted)
	} else {
		d.Broker = h.topicDefaults(wanted)
	}
	if err := h.schema.CheckDynamic(d); err != nil {
		return refuse(kerr.InvalidRequest, "%v", err)
	}
	return nil
}

// topicDefaults extracts the topic defaults from a broker's settings, keyed by topic setting name.
func (h *configHandler) topicDefaults(broker map[string]string) map[string]string {
	defaults := map[string]string{}
	for name, value := range broker {
		if s, ok := h.schema.BrokerSetting(name); ok {
			defaults[s.Name] = value
		}
	}
	return defaults
}
