package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// FindCoordinator (key 10), versions 0 to 6. v1 adds key types and error messages, and v4 several keys (KIP-699). v5
// needs no change here. v6 adds the share coordinator (KIP-932), which only Kafka's brokers look for: clients of share
// groups use the group's coordinator.

// Coordinator key types.
const (
	groupKey       = 0
	transactionKey = 1
)

func (h *groupHandler) findCoordinator(c *call, req *kmsg.FindCoordinatorRequest) kmsg.Response {
	resp := kmsg.NewPtrFindCoordinatorResponse()
	if c.version() < 4 {
		one := h.findOneCoordinator(c, req.CoordinatorType, req.CoordinatorKey)
		resp.ErrorCode, resp.ErrorMessage = one.ErrorCode, one.ErrorMessage
		resp.NodeID = one.NodeID
		resp.Host, resp.Port = one.Host, one.Port
		return resp
	}
	resp.Coordinators = make([]kmsg.FindCoordinatorResponseCoordinator, len(req.CoordinatorKeys))
	for i, key := range req.CoordinatorKeys {
		resp.Coordinators[i] = h.findOneCoordinator(c, req.CoordinatorType, key)
	}
	return resp
}

func (h *groupHandler) findOneCoordinator(c *call, kind int8, key string) kmsg.FindCoordinatorResponseCoordinator {
	r := kmsg.NewFindCoordinatorResponseCoordinator()
	r.Key = key
	if err := h.fillCoordinator(c, &r, kind, key); err != nil {
		h.failures.groupFailed(c, "find_coordinator", err)
		r.NodeID = -1
		r.Host, r.Port = "", -1
		r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
	}
	return r
}

func (h *groupHandler) fillCoordinator(
	c *call, r *kmsg.FindCoordinatorResponseCoordinator, kind int8, key string,
) error {
	lookup := h.groupAdmin.Coordinator
	switch kind {
	case groupKey:
		if err := c.authorize(acl.Group, key); err != nil {
			return err
		}
	case transactionKey:
		if err := c.authorize(acl.TransactionalID, key); err != nil {
			return err
		}
		lookup = h.txns.Coordinator.Coordinator
	default:
		return refuse(kerr.InvalidRequest, "coordinators of key type %d are not supported by this broker", kind)
	}
	id, err := lookup(key)
	if err != nil {
		return err
	}
	for _, n := range h.cluster.Nodes() {
		if n, ok := n.On(c.req.Conn.Listener); ok && n.ID == id {
			r.NodeID = n.ID
			r.Host, r.Port = n.Host, n.Port
			return nil
		}
	}
	return group.ErrCoordinatorUnavailable
}
