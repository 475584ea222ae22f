package api

import "github.com/twmb/franz-go/pkg/kmsg"

// ListPartitionReassignments (key 46), version 0 (KIP-455). The list is always empty, because leadership moves without
// copying data.

func (h *clusterHandler) listPartitionReassignments(_ *call, _ *kmsg.ListPartitionReassignmentsRequest) kmsg.Response {
	return kmsg.NewPtrListPartitionReassignmentsResponse()
}
