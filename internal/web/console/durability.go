package console

import (
	"context"
	"math"
	"slices"

	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// shownLosses bounds the losses that the overview page lists.
const shownLosses = 10

// readDurability hides the names of topics that the caller may not describe.
func readDurability(ctx context.Context, q *request) (*durability.Report, error) {
	report, err := q.Durability.Read(ctx)
	report.HideTopics(q.access.AllowsTopic)
	return report, err
}

// lossNotice is the overview page's report of losses.
type lossNotice struct {
	Lines   []string
	More    int
	Records int64
	Certain bool  // not all losses are only possible ones
	UntilMs int64 // of the newest
}

// LossNotice is nil if there are no losses.
func (o *overview) LossNotice() *lossNotice {
	losses := o.Durability.Losses
	if len(losses) == 0 {
		return nil
	}
	n := &lossNotice{Records: durability.LostRecords(losses), UntilMs: losses[len(losses)-1].TimeMs}
	for _, loss := range losses[:min(len(losses), shownLosses)] {
		n.Lines = append(n.Lines, durability.Describe(loss))
	}
	n.Certain = slices.ContainsFunc(losses, func(l metadata.Loss) bool {
		return l.Kind != metadata.LossyElection && l.Kind != metadata.Crash
	})
	n.More = len(losses) - len(n.Lines)
	return n
}

type acknowledgement struct {
	Acknowledged int `json:"acknowledged"`
}

func acknowledgeLosses(q *request) (*acknowledgement, error) {
	if err := q.access.Check("console", acl.Alter, acl.Cluster, acl.ClusterName); err != nil {
		return nil, err
	}
	untilMs, err := parseInteger("until", q.http.URL.Query().Get("until"), 0, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	losses, err := q.Durability.Acknowledge(ctx, untilMs)
	q.recordChange("acknowledge-losses", "cluster", "", err)
	if err != nil {
		return nil, err
	}
	return &acknowledgement{len(losses)}, nil
}
