package api

import (
	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/share/dispatch"
	"github.com/korvet-io/korvet/internal/share/offsets"
)

// ShareGroups holds the dependencies for share groups (KIP-932). All are safe for concurrent use.
type ShareGroups struct {
	// Heartbeat handles a ShareGroupHeartbeat. The contract of Groups applies.
	Heartbeat func(name string, req group.HeartbeatRequest, done func(group.HeartbeatResponse))
	Dispatch  *dispatch.Manager
	Offsets   *offsets.Admin
}
