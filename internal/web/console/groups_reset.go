package console

import (
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/units"
)

type resetRequest struct {
	Strategy  groups.Strategy    `json:"strategy,omitempty" doc:"to-earliest, to-latest, to-offset, to-datetime or shift-by."`
	Value     string             `json:"value,omitempty" doc:"The offset, time or shift."`
	Topic     string             `json:"topic,omitempty" doc:"By default, all in which the group has committed."`
	Partition *int32             `json:"partition,omitempty" doc:"By default, all. A shift of all topics leaves out the partitions without a commit."`
	Offsets   []groups.NewOffset `json:"offsets,omitempty" doc:"A preview's offsets, instead of a strategy."`
	Execute   bool               `json:"execute,omitempty"`
}

type resetResult struct {
	Offsets  []groups.NewOffset `json:"offsets"`
	Executed bool               `json:"executed"`
	Time     *int64             `json:"time,omitempty" doc:"What the value of to-datetime means, in Unix milliseconds."`
}

func (r resetRequest) options() (o groups.ResetOptions, err error) {
	r.Topic = units.Trim(r.Topic)
	o = groups.ResetOptions{Strategy: r.Strategy, Execute: r.Execute, AllTopics: r.Topic == "",
		Selections: []kafkaadmin.Selection{{Topic: r.Topic}}}
	if r.Partition != nil {
		o.Selections[0].Partitions = []int32{*r.Partition}
	}
	switch {
	case r.Partition != nil && r.Topic == "":
		return o, invalid("a partition needs a topic")
	case len(r.Offsets) > 0 && (r.Strategy != "" || r.Topic != ""):
		return o, invalid("send offsets without a strategy or topic")
	case len(r.Offsets) > 0:
		o.Strategy, o.AllTopics = groups.FromPlan, false
		for _, p := range r.Offsets {
			o.Plan.Rows = append(o.Plan.Rows, groups.PlanRow{Topic: p.Topic, Partition: p.Partition, Offset: p.Offset})
		}
	case r.Strategy == groups.ToOffset:
		o.Offset, err = units.ParseInt(r.Value, 64)
	case r.Strategy == groups.ShiftBy:
		o.Shift, err = units.ParseInt(r.Value, 64)
	case r.Strategy == groups.ToDatetime:
		o.Time, err = units.ParseTime(r.Value, time.Now())
	case r.Strategy != groups.ToEarliest && r.Strategy != groups.ToLatest:
		return o, invalid("strategy must be to-earliest, to-latest, to-offset, to-datetime or shift-by")
	}
	if err != nil {
		return o, invalid("value %v", err)
	}
	return o, nil
}

func resetOffsets(q *request, r resetRequest) (*resetResult, error) {
	o, err := r.options()
	if err != nil {
		return nil, err
	}
	offsets, err := groups.Reset(q.ctx, q.kafka, []string{groupName(q.http)}, o)
	if err != nil && !errors.As(err, new(*kerr.Error)) && !errors.As(err, new(net.Error)) &&
		!errors.As(err, new(*kadm.ShardErrors)) {
		// Reset itself refused, for instance because the group has members.
		err = failure(http.StatusConflict, "%v", err)
	}

	result := &resetResult{Offsets: offsets, Executed: r.Execute}
	if o.Strategy == groups.ToDatetime {
		result.Time = &o.Time
	}
	return result, err
}
