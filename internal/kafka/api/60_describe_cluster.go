package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
)

// DescribeCluster (key 60), versions 0 to 2 (KIP-700). v1 selects broker or controller endpoints (KIP-919). v2 can
// include fenced brokers, but there are none here: only live brokers are listed.

const brokerEndpoints, controllerEndpoints = 1, 2

func (h *metadataHandler) describeCluster(c *call, req *kmsg.DescribeClusterRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.EndpointType = req.EndpointType
	if err := checkEndpointType(req.EndpointType); err != nil {
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		resp.EndpointType = brokerEndpoints
		return resp
	}
	nodes := metadata.NodesOn(h.cluster.Listed(), c.req.Conn.Listener)
	resp.ClusterID = h.cluster.ID()
	resp.ControllerID = controllerID(nodes)
	for _, n := range nodes {
		b := kmsg.NewDescribeClusterResponseBroker()
		b.NodeID = n.ID
		b.Host, b.Port = n.Host, n.Port
		resp.Brokers = append(resp.Brokers, b)
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = c.clusterOperations()
	}
	return resp
}

func checkEndpointType(t int8) error {
	switch t {
	case brokerEndpoints:
		return nil
	case controllerEndpoints:
		return refuse(kerr.MismatchedEndpointType,
			"The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER")
	}
	return refuse(kerr.UnsupportedEndpointType, "Unsupported endpoint type %d", t)
}
