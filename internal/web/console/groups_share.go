package console

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/groups"
)

// shareTotals adds up a share group's partitions.
type shareTotals struct {
	InFlight     int64 `json:"in_flight" doc:"Records that members have acquired."`
	Redeliveries int64 `json:"redeliveries" doc:"Deliveries after a record's first, since the offsets were set."`
}

// sumShare returns nil for a group of another type.
func sumShare(d groups.Description) *shareTotals {
	if d.Type != groups.Share {
		return nil
	}
	var t shareTotals
	for _, o := range d.Offsets {
		if o.InFlight != nil {
			t.InFlight += *o.InFlight
			t.Redeliveries += *o.Redeliveries
		}
	}
	return &t
}

// sharesTopic reports whether a group is a share group that reads a topic. It keeps the first error in problem.
func (q *request) sharesTopic(g kadm.ListedGroup, topic string, problem *error) bool {
	if g.GroupType != groups.Share {
		return false
	}
	starts, err := groups.ShareStarts(q.ctx, q.admin, g.Group)
	*problem = cmp.Or(*problem, err)
	return starts[topic] != nil
}
