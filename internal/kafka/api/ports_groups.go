package api

import (
	"context"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
)

// Groups is the membership side of the group coordinator. All methods are safe for concurrent use and report the error
// kinds of package group, including group.ErrNotCoordinator for another broker's group. They call done exactly once,
// possibly before returning; done must not block.
type Groups interface {
	// Join calls done when all members have joined the rebalance or the rebalance has timed out.
	Join(name string, req group.JoinRequest, done func(group.JoinResponse))
	// Sync calls done when the leader's assignment is stored.
	Sync(name string, req group.SyncRequest, done func(group.SyncResponse))
	// Heartbeat handles a heartbeat of the classic protocol.
	Heartbeat(name string, m group.MemberRef, done func(error))
	// Leave removes members. done receives a result for each member and a group-level error.
	Leave(name string, members []group.LeavingMember, done func([]group.LeftMember, error))
	// ConsumerHeartbeat handles ConsumerGroupHeartbeat (KIP-848). It calls done when its changes are stored.
	ConsumerHeartbeat(name string, req group.HeartbeatRequest, done func(group.HeartbeatResponse))
	// StreamsHeartbeat does the same for StreamsGroupHeartbeat (KIP-1071).
	StreamsHeartbeat(name string, req group.HeartbeatRequest, done func(group.HeartbeatResponse))
}

// GroupOffsets stores committed offsets. The contract of Groups applies.
type GroupOffsets interface {
	// Commit stores all offsets of a request or none. done is called when Redis has them.
	Commit(name string, req groupcoord.CommitRequest, done func(error))
	// Committed returns the last stored offsets of the requested partitions (nil for all), omitting those without one.
	Committed(ctx context.Context, name string, req groupcoord.CommittedRequest) ([]groupcoord.Offset, error)
	// DeleteOffsets removes the offsets of partitions; the results are in their order.
	DeleteOffsets(ctx context.Context, name string, partitions []groupcoord.TopicPartition) ([]error, error)
}

// GroupAdmin describes and deletes groups. The contract of Groups applies.
type GroupAdmin interface {
	// Coordinator returns the id of the live broker that coordinates a group.
	Coordinator(name string) (id int32, err error)
	// Describe returns one group, or group.ErrNotFound if it has no members, state or offsets.
	Describe(ctx context.Context, name string) (group.Description, error)
	// List returns the groups that this broker coordinates, without their members. It returns group.ErrLoading until
	// all are loaded.
	List(ctx context.Context) ([]group.Description, error)
	// Delete removes a group and its offsets. It may return group.ErrNotFound or group.ErrNonEmpty.
	Delete(ctx context.Context, name string) error
}
