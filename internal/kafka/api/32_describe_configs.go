package api

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
)

// DescribeConfigs (key 32), versions 0 to 4, for topics, this broker, the cluster-wide broker defaults, loggers and
// groups.
//
// v1 adds sources and synonyms (KIP-226), and v3 types and documentation (KIP-569). Each resource has its own error
// code. Version 0, which Kafka 4 dropped, is kept for old clients.

// maxDescribedResources bounds the resources of one request, because a resource's response can be a thousand times the
// size of its request entry.
const maxDescribedResources = 10_000

// configs lists the settings of one resource in a response.
type configs []kmsg.DescribeConfigsResponseResourceConfig

func (h *configHandler) describeConfigs(c *call, req *kmsg.DescribeConfigsRequest) kmsg.Response {
	if name, ok := reportwire.Requested(req); ok && h.reports != nil {
		return h.describeReport(c, name)
	}

	resp := kmsg.NewPtrDescribeConfigsResponse()
	seen := map[string]bool{}
	deadline := time.Now().Add(historyWait)
	for i := range req.Resources {
		requested := &req.Resources[i]
		r := kmsg.NewDescribeConfigsResponseResource()
		r.ResourceType, r.ResourceName = requested.ResourceType, requested.ResourceName
		list, err := h.describeOnce(c, requested, seen)
		r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
		if err == nil {
			list = append(list, h.historyConfig(c.ctx, requested, deadline)...)
		}
		r.Configs = list.only(requested.ConfigNames)
		if !req.IncludeSynonyms {
			r.Configs = configs(r.Configs).without(func(s *kmsg.DescribeConfigsResponseResourceConfig) {
				s.ConfigSynonyms = nil
			})
		}
		if !req.IncludeDocumentation {
			r.Configs = configs(r.Configs).without(func(s *kmsg.DescribeConfigsResponseResourceConfig) {
				s.Documentation = nil
			})
		}
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}

// only keeps the named settings, or all if names is empty. Unknown names are ignored, as in Kafka.
func (l configs) only(names []string) configs {
	if len(names) == 0 {
		return l
	}
	return slices.DeleteFunc(l, func(s kmsg.DescribeConfigsResponseResourceConfig) bool {
		return !slices.Contains(names, s.Name)
	})
}

func (l configs) without(drop func(*kmsg.DescribeConfigsResponseResourceConfig)) configs {
	for i := range l {
		drop(&l[i])
	}
	return l
}

// describeOnce describes a resource. To bound the response, it rejects duplicates and resources beyond
// maxDescribedResources.
func (h *configHandler) describeOnce(
	c *call, r *kmsg.DescribeConfigsRequestResource, seen map[string]bool,
) (configs, error) {
	key := resourceKey(r.ResourceType, r.ResourceName)
	if seen[key] {
		return nil, errResourceTwice()
	}
	if len(seen) == maxDescribedResources {
		return nil, refuse(kerr.InvalidRequest, "More than %d resources in one request.", maxDescribedResources)
	}
	seen[key] = true
	if err := c.authorizeConfigs(r.ResourceType, r.ResourceName); err != nil {
		return nil, err
	}
	return h.describeResource(c.ctx, r)
}

func (h *configHandler) describeResource(ctx context.Context, r *kmsg.DescribeConfigsRequestResource) (configs, error) {
	switch r.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		return h.topicConfigs(ctx, r.ResourceName)
	case kmsg.ConfigResourceTypeBroker:
		if r.ResourceName == metadata.AllBrokers {
			return h.allBrokersConfigs(), nil
		}
		if err := h.checkBroker(r.ResourceName); err != nil {
			return nil, err
		}
		return h.brokerConfigs(), nil
	case kmsg.ConfigResourceTypeBrokerLogger:
		return h.loggerConfigs(r.ResourceName)
	case kmsg.ConfigResourceTypeGroupConfig:
		return h.groupConfigs(r.ResourceName)
	case kmsg.ConfigResourceTypeClientMetrics: // there are no subscriptions
		return nil, nil
	}
	return nil, unsupportedResource(r.ResourceType)
}

// checkBroker rejects any broker id but this broker's, since only a broker itself knows its static settings.
func (h *configHandler) checkBroker(name string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return refuse(kerr.InvalidRequest, "Broker id must be an integer, but it is: %s", name)
	}
	if self := h.cluster.Self().ID; int32(id) != self {
		return refuse(kerr.InvalidRequest, "Unexpected broker id, expected %d or empty string, but received %d",
			self, id)
	}
	return nil
}

func unsupportedResource(t kmsg.ConfigResourceType) error {
	return refuse(kerr.InvalidRequest, "Unsupported resource type: %s (%d)", t, t)
}

func (h *configHandler) topicConfigs(ctx context.Context, name string) (configs, error) {
	t, err := h.lookup.existingTopic(ctx, name)
	if err != nil {
		return nil, err
	}
	settings := h.schema.Settings()
	list := make(configs, 0, len(settings))
	for i := range settings {
		s := &settings[i]
		values := h.schema.Shown(t.Name, t.Configs, s)
		r := newConfig(s.Name, s.Type, values[0].Value, configSource(values[0].Source), s.Doc)
		for _, v := range values {
			r.ConfigSynonyms = append(r.ConfigSynonyms, synonym(s, v))
		}
		list = append(list, r)
	}
	return list, nil
}

// synonym describes one source of a topic setting's value. Sources other than the topic use the setting's broker-level
// name, if it has one.
func synonym(s *topicconfig.Setting, v topicconfig.Value) kmsg.DescribeConfigsResponseResourceConfigConfigSynonym {
	r := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
	r.Name, r.Value = s.Name, &v.Value
	r.Source = configSource(v.Source)
	if v.Source != topicconfig.FromTopic && s.BrokerName != "" {
		r.Name = s.BrokerName
	}
	return r
}

// configSource converts a source to Kafka's. Topic patterns and server settings count as static broker configuration.
func configSource(s topicconfig.Source) kmsg.ConfigSource {
	switch s {
	case topicconfig.FromTopic:
		return kmsg.ConfigSourceDynamicTopicConfig
	case topicconfig.FromBroker:
		return kmsg.ConfigSourceDynamicBrokerConfig
	case topicconfig.FromCluster:
		return kmsg.ConfigSourceDynamicDefaultBrokerConfig
	case topicconfig.FromDefault:
		return kmsg.ConfigSourceDefaultConfig
	}
	return kmsg.ConfigSourceStaticBrokerConfig
}

func newConfig(
	name string, t topicconfig.Type, value string, source kmsg.ConfigSource, doc string,
) kmsg.DescribeConfigsResponseResourceConfig {
	r := kmsg.NewDescribeConfigsResponseResourceConfig()
	r.Name, r.Value = name, &value
	r.Source = source
	r.ConfigType = kmsg.ConfigType(t)
	r.Documentation = &doc
	r.IsDefault = source == kmsg.ConfigSourceDefaultConfig
	return r
}
