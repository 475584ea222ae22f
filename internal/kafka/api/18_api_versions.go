package api

import (
	"regexp"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ApiVersions (key 18), versions 0 to 5.
//
// v3 adds the client's software name (KIP-511). v4 allows a feature's minimum level to be 0 (see features.go). v5 adds
// the cluster and node that the client expects; on a mismatch it gets REBOOTSTRAP_REQUIRED (KIP-1242). An unsupported
// version gets a v0 response with the supported range.

// softwareName matches the client software names and versions that Kafka accepts.
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// librdkafka matches the software name and version of that library, of its bindings and of programs that rename it.
var librdkafka = regexp.MustCompile(`rdkafka|^confluent-kafka-|^ClickHouse`)

func (h *clientHandler) apiVersions(c *call, req *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	if err := h.checkApiVersions(c, req); err != nil {
		h.failures.failed(c, "api_versions", err)
		resp.ErrorCode = errorCode(err)
		return resp
	}
	if librdkafka.MatchString(req.ClientSoftwareName + " " + req.ClientSoftwareVersion) {
		c.req.Conn.Librdkafka.CompareAndSwap(nil, new(librdkafkaRole))
	}
	if req.ClientSoftwareName == "apache-kafka-java" {
		c.req.Conn.Java.Store(true)
	}

	for _, r := range h.routes {
		if !r.silent {
			resp.ApiKeys = append(resp.ApiKeys, r.advertised())
		}
	}
	addFeatures(resp, c.version())
	sort.Slice(resp.ApiKeys, func(i, j int) bool { return resp.ApiKeys[i].ApiKey < resp.ApiKeys[j].ApiKey })
	return resp
}

// checkApiVersions validates the client's software name and version, and the cluster and node that it expects.
func (h *clientHandler) checkApiVersions(c *call, req *kmsg.ApiVersionsRequest) error {
	if c.version() >= 3 &&
		!(softwareName.MatchString(req.ClientSoftwareName) && softwareName.MatchString(req.ClientSoftwareVersion)) {
		return refuse(kerr.InvalidRequest, "client software %q version %q",
			req.ClientSoftwareName, req.ClientSoftwareVersion)
	}
	expectsAnyNode := req.ClusterID == nil && req.NodeID == -1
	if c.version() < 5 || expectsAnyNode {
		return nil
	}
	self := h.cluster.Self().ID
	switch {
	case req.ClusterID == nil || req.NodeID == -1:
		return refuse(kerr.InvalidRequest, "cluster id and node id must be set together")
	case *req.ClusterID != h.cluster.ID() || req.NodeID != self:
		return refuse(kerr.RebootstrapRequired, "client expects node %d of cluster %q, this is node %d of %q",
			req.NodeID, *req.ClusterID, self, h.cluster.ID())
	}
	return nil
}

// apiVersionsUnsupported builds the v0 response to an unsupported version of ApiVersions.
func (h *clientHandler) apiVersionsUnsupported() kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{h.routes[keyApiVersions].advertised()}
	return resp
}

// advertised returns the route's entry in an ApiVersions response.
func (r *route) advertised() kmsg.ApiVersionsResponseApiKey {
	k := kmsg.NewApiVersionsResponseApiKey()
	k.ApiKey = r.key
	k.MinVersion, k.MaxVersion = r.min, r.max
	return k
}
