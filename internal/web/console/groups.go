package console

import (
	"cmp"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// groupPath returns the path of a group's page or API route. Browsers and ServeMux rewrite some names even when escaped.
func groupPath(name, suffix string) string {
	if strings.Trim(name, "./") == "" {
		return "/groups/-" + suffix + "?name=" + url.QueryEscape(name)
	}
	return "/groups/" + url.PathEscape(name) + suffix
}

// groupName reverses groupPath.
func groupName(r *http.Request) string {
	if query := r.URL.Query(); query.Has("name") {
		return query.Get("name")
	}
	return r.PathValue("group")
}

type groupSummary struct {
	Name        string   `json:"group"`
	State       string   `json:"state"`
	Type        string   `json:"type"`
	Coordinator int32    `json:"coordinator_id"`
	Members     int      `json:"members"`
	Topics      []string `json:"topics"`
	Lag         *int64   `json:"lag" doc:"Null if unknown or nothing is committed."`
}

func summarizeGroup(d groups.Description) groupSummary {
	s := groupSummary{d.Group, d.State, d.Type, d.CoordinatorID, len(d.Members), []string{}, nil}
	complete := true
	for _, o := range d.Offsets {
		if s.Topics = append(s.Topics, o.Topic); o.Lag != nil {
			s.Lag = cmp.Or(s.Lag, new(int64))
			*s.Lag += *o.Lag
		}
		complete = complete && o.LogEnd != nil
	}
	if s.Topics = slices.Compact(s.Topics); !complete {
		s.Lag = nil
	}
	return s
}

type groupList struct {
	Groups  []groupSummary `json:"groups"`
	Paging  paging         `json:"paging"`
	Warning string         `json:"warning,omitempty"`
}

func listGroups(q *request) (*groupList, error) {
	listed, err := groups.List(q.ctx, q.admin, nil, nil)
	if err != nil {
		return nil, err
	}
	names, paging, err := paginate(q, slices.DeleteFunc(listed.Groups(), func(name string) bool {
		return !q.matches(name) || !q.access.Allows(acl.Describe, acl.Group, name) // DESCRIBE on the cluster lists them all
	}))
	if err != nil {
		return nil, err
	}
	described, err := groups.Describe(q.ctx, q.admin, names)
	list := &groupList{[]groupSummary{}, paging, warning(errors.Join(err, groups.AddOffsets(q.ctx, q.admin, described)))}
	for _, d := range described {
		list.Groups = append(list.Groups, summarizeGroup(d))
	}
	return list, nil
}

type groupDetail struct {
	Group    groupSummary    `json:"group"`
	Assignor string          `json:"assignment_strategy"`
	Members  []groups.Member `json:"members"`
	Offsets  []groups.Offset `json:"offsets"`
	Paging   paging          `json:"paging"`
	Warning  string          `json:"warning,omitempty"`
}

func getGroup(q *request) (*groupDetail, error) {
	found, err := groups.Describe(q.ctx, q.admin, []string{groupName(q.http)})
	if _, err := only(found, err); err != nil {
		return nil, err
	}
	err = groups.AddOffsets(q.ctx, q.admin, found)
	d := &groupDetail{Group: summarizeGroup(found[0]), Assignor: found[0].Assignor, Members: found[0].Members, Warning: warning(err)}
	d.Offsets, d.Paging, err = paginate(q, found[0].Offsets)
	return d, err
}

func deleteGroup(q *request) (groups.Result, error) {
	return only(groups.Delete(q.ctx, q.admin, []string{groupName(q.http)}))
}

type resetRequest struct {
	Strategy  groups.Strategy    `json:"strategy,omitempty" doc:"to-earliest, to-latest, to-offset, to-datetime or shift-by."`
	Value     string             `json:"value,omitempty" doc:"The offset, time or shift."`
	Topic     string             `json:"topic,omitempty" doc:"By default, all that the group has committed."`
	Partition *int32             `json:"partition,omitempty"`
	Offsets   []groups.NewOffset `json:"offsets,omitempty" doc:"A preview's offsets, instead of a strategy."`
	Execute   bool               `json:"execute,omitempty"`
}

type resetResult struct {
	Offsets  []groups.NewOffset `json:"offsets"`
	Executed bool               `json:"executed"`
}

func (r resetRequest) options() (o groups.ResetOptions, err error) {
	o = groups.ResetOptions{Strategy: r.Strategy, Execute: r.Execute, AllTopics: r.Topic == "", Selections: []kafkaadmin.Selection{{Topic: r.Topic}}}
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
	offsets, err := groups.Reset(q.ctx, q.admin, []string{groupName(q.http)}, o)
	if err != nil && !errors.As(err, new(*kerr.Error)) && !errors.As(err, new(net.Error)) && !errors.As(err, new(*kadm.ShardErrors)) {
		err = failure(http.StatusConflict, "%v", err) // Reset itself refused, for instance because the group has members
	}
	return &resetResult{offsets, r.Execute}, err
}
