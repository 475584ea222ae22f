package peers

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/peers/link"
)

// Node and Cluster implement redisconn.Managed. Only the primary's disk is synced: an election after a power failure of
// all machines waits for every member, and chooses the one with the most data.

// Sync returns once the primary has its writes so far on disk.
func (n *Node) Sync(ctx context.Context) error {
	v, err := n.board.await(ctx, (*view).hasServingPrimary)
	if err != nil {
		return &NoPrimaryError{Reason: n.Status().Problem}
	}
	primary := v.state.Primary()
	if primary == n.opt.ID {
		return n.opt.SyncFiles(ctx)
	}
	return n.caller.sync(ctx, primary)
}

// Sync returns once the primary has its writes so far on disk.
func (c Cluster) Sync(ctx context.Context) error {
	primary, others := c.callAll(ctx, syncFiles, anyReply)
	if primary != nil {
		_, err := awaitResult(ctx, primary.conn)
		return err
	}
	return &NoPrimaryError{Reason: c.failure(others).Error()}
}

func (c *caller) sync(ctx context.Context, primary int) error {
	conn, _, err := c.call(ctx, primary, request{Purpose: syncFiles})
	if err != nil {
		return fmt.Errorf("ask the primary to sync: %w", err)
	}
	_, err = awaitResult(ctx, conn)
	return err
}

func (s *server) serveSync(ctx context.Context, c *link.Conn) error {
	if !s.board.view().leads() {
		return errNotPrimary
	}
	return sendResult(c, func() ([]string, error) { return nil, s.opt.SyncFiles(ctx) })
}

// Timeline changes only with an election that may have lost acknowledged writes. This member knows of such an election
// before it connects to the winner.
func (n *Node) Timeline(context.Context) (string, error) {
	return timeline(n.board.view().state.LossEpoch), nil
}

// Timeline asks the primary for the result of Node.Timeline.
func (c Cluster) Timeline(ctx context.Context) (string, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return "", err
	}
	if status.Primary != status.Self { // Another member may not know of the last election.
		return "", errors.New("the primary does not answer")
	}
	return timeline(status.LossEpoch), nil
}

func timeline(lossEpoch int64) string { return "peers-" + strconv.FormatInt(lossEpoch, 10) }
