package api

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
)

// ListConfigResources (key 74), versions 0 to 1 (KIP-1142), lists the resources of the requested types, or of all types
// if none is given. v0 lists client metrics subscriptions (KIP-714), of which there are none. Only groups with settings
// are listed.

func (h *configHandler) listConfigResources(c *call, req *kmsg.ListConfigResourcesRequest) kmsg.Response {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	if c.version() == 0 {
		return resp
	}
	kinds := req.ResourceTypes
	if len(kinds) == 0 {
		for _, k := range configResources() {
			kinds = append(kinds, int8(k))
		}
	}
	seen := map[int8]bool{}
	for _, kind := range kinds {
		if seen[kind] {
			continue
		}
		seen[kind] = true
		names, err := h.configResources(kmsg.ConfigResourceType(kind))
		if err != nil {
			resp.ErrorCode, resp.ConfigResources = errorCode(err), nil
			return resp
		}
		for _, name := range names {
			resp.ConfigResources = append(resp.ConfigResources,
				kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: kind})
		}
	}
	return resp
}

// configResources are the kinds of resources that Kafka lists.
func configResources() []kmsg.ConfigResourceType {
	return []kmsg.ConfigResourceType{
		kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger,
		kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig,
	}
}

func (h *configHandler) configResources(kind kmsg.ConfigResourceType) (names []string, err error) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		for _, t := range h.topics.All() {
			names = append(names, t.Name)
		}
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		for _, n := range h.cluster.Nodes() {
			names = append(names, strconv.Itoa(int(n.ID)))
		}
	case kmsg.ConfigResourceTypeGroupConfig:
		names = h.configs.Configured(metadata.GroupConfigs)
	case kmsg.ConfigResourceTypeClientMetrics:
	default:
		return nil, kerr.UnsupportedVersion
	}
	return names, nil
}
