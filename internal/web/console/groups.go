package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	// brokersTimeout limits the wait for all brokers, so that a page shows what the others report when one is down.
	brokersTimeout = 2 * detailTimeout
	// groupsPerFetch bounds the offsets in memory while all groups are searched for a topic.
	groupsPerFetch = 200
)

// groupPath returns the path of a group's page or API route.
func groupPath(name, suffix string) string { return namedPath("/groups/", name, suffix) }

// namedPath puts a name into a path. Browsers and ServeMux rewrite some names even when escaped.
func namedPath(prefix, name, suffix string) string {
	if strings.Trim(name, "./") == "" {
		return prefix + "-" + suffix + "?name=" + url.QueryEscape(name)
	}
	return prefix + url.PathEscape(name) + suffix
}

// groupName reverses groupPath.
func groupName(r *http.Request) string { return nameInPath(r, "group") }

// nameInPath returns a wildcard's value, or the parameter name if the path has "-" in its place.
func nameInPath(r *http.Request, wildcard string) string {
	if query := r.URL.Query(); query.Has("name") && r.PathValue(wildcard) == "-" {
		return query.Get("name")
	}
	return r.PathValue(wildcard)
}

type groupSummary struct {
	Name        string   `json:"group"`
	State       string   `json:"state"`
	Type        string   `json:"type"`
	Coordinator int32    `json:"coordinator_id"`
	Members     int      `json:"members"`
	Topics      []string `json:"topics"`
	Lag         *int64   `json:"lag" doc:"Null if unknown, or if no partition is committed or assigned."`
}

func summarizeGroup(d groups.Description) groupSummary {
	s := groupSummary{d.Group, d.State, d.Type, d.CoordinatorID, len(d.Members), []string{},
		groups.TotalLag(d.Offsets)}
	for _, o := range d.Offsets {
		s.Topics = append(s.Topics, o.Topic)
	}
	s.Topics = slices.Compact(s.Topics)
	return s
}

type groupList struct {
	Groups  []groupSummary `json:"groups"`
	Paging  paging         `json:"paging"`
	Warning string         `json:"warning,omitempty"`
}

func listGroups(q *request) (*groupList, error) { return q.groups("") }

type consumerList struct {
	Topic topicSummary `json:"topic"`
	groupList
}

func listConsumers(q *request) (*consumerList, error) {
	t, err := q.topic(acl.Describe)
	if err != nil {
		return nil, err
	}
	list, err := q.groups(t.Name)
	if err != nil {
		return nil, err
	}
	return &consumerList{q.summarize(t, nil), *list}, nil
}

// groups returns a page of groups. A topic, if given, limits them and their lag to it.
func (q *request) groups(topic string) (*groupList, error) {
	listed, names, listErr := q.findGroups(topic)
	if listed == nil {
		return nil, listErr
	}
	by := columns[string]{
		"name":  byText,
		"state": func(name string) sortKey { return byText(listed[name].State) },
		"type":  func(name string) sortKey { return byText(listed[name].GroupType) },
	}
	nameOf := func(name string) string { return name }
	sortErr := addSurveyed(q, names, by, q.groupSurvey(topic), nameOf, "members", "lag")
	names, paging, err := sortedPage(q, names, by)
	if err != nil {
		return nil, err
	}
	page, err := q.summarizeGroups(names, topic)
	return &groupList{page, paging, q.warning(cmp.Or(listErr, sortErr, err))}, nil
}

// findGroups returns all groups, and the names of those to show. With an error they are incomplete, and listed is nil
// if no broker responded.
func (q *request) findGroups(topic string) (listed kadm.ListedGroups, names []string, _ error) {
	ctx, cancel := context.WithTimeout(q.ctx, brokersTimeout)
	defer cancel()
	listed, listErr := q.admin.ListGroups(ctx)
	if shards, ok := errors.AsType[*kadm.ShardErrors](listErr); ok && !shards.AllFailed {
		listErr = fmt.Errorf("broker %d did not list its groups", shards.Errs[0].Broker.NodeID)
	} else if listErr != nil {
		return nil, nil, fmt.Errorf("list groups: %w", listErr)
	}
	names, searchErr := q.consumersOf(topic, listed, slices.DeleteFunc(listed.Groups(), func(name string) bool {
		// DESCRIBE on the cluster lists them all.
		return !q.matches(name) || !q.access.Allows(acl.Describe, acl.Group, name)
	}))
	return listed, names, cmp.Or(listErr, searchErr)
}

// summarizeGroups keeps the order of the names. With an error, groups or their lag are missing.
func (q *request) summarizeGroups(names []string, topic string) ([]groupSummary, error) {
	described, err := groups.Describe(q.ctx, q.kafka, names)
	err = cmp.Or(err, q.addOffsets(described))
	list := []groupSummary{}
	for _, name := range names {
		if i := slices.IndexFunc(described, func(d groups.Description) bool { return d.Group == name }); i >= 0 {
			d := described[i]
			d.Offsets = slices.DeleteFunc(d.Offsets, func(o groups.Offset) bool { return topic != "" && o.Topic != topic })
			list = append(list, summarizeGroup(d))
		}
	}
	return list, err
}

// groupSurvey is the caller's own, since lag counts only the topics that the caller may describe.
func (q *request) groupSurvey(topic string) survey {
	caller := security.CallerFrom(q.ctx)
	key := fmt.Sprintf("groups %s %s %s", topic, caller.Address, caller.Principal)
	return survey{key, func(q *request) (figures, error) {
		f := figures{}
		_, names, problem := q.findGroups(topic)
		for chunk := range slices.Chunk(names, groupsPerFetch) {
			list, err := q.summarizeGroups(chunk, topic)
			problem = cmp.Or(problem, err)
			for _, g := range list {
				f.set("members", g.Name, int64(g.Members))
				if g.Lag != nil {
					f.set("lag", g.Name, *g.Lag)
				}
			}
		}
		return f, problem
	}}
}

// consumersOf returns the groups that have committed an offset in a topic, or all without a topic.
func (q *request) consumersOf(topic string, listed kadm.ListedGroups, names []string) (found []string, err error) {
	if topic == "" {
		return names, nil
	}
	for chunk := range slices.Chunk(names, groupsPerFetch) {
		fetched := q.admin.FetchManyOffsets(q.ctx, chunk...)
		for _, name := range chunk {
			if err = cmp.Or(err, fetched[name].Err); len(fetched[name].Fetched[topic]) > 0 ||
				q.sharesTopic(listed[name], topic, &err) {
				found = append(found, name)
			}
		}
	}
	return found, err
}

// addOffsets first removes the assigned topics that the caller may not describe: asking for one would fail all offsets.
func (q *request) addOffsets(described []groups.Description) error {
	for _, d := range described {
		for _, m := range d.Members {
			maps.DeleteFunc(m.Assignment, func(topic string, _ []int32) bool { return !q.access.AllowsTopic(topic) })
		}
	}
	ctx, cancel := context.WithTimeout(q.ctx, brokersTimeout)
	defer cancel()
	err := cmp.Or(groups.AddOffsets(ctx, q.admin, described), groups.AddShareOffsets(ctx, q.kafka, described))
	if err != nil {
		return err
	}
	for _, d := range described {
		if i := slices.IndexFunc(d.Offsets, func(o groups.Offset) bool { return o.LogEnd == nil }); i >= 0 {
			return fmt.Errorf("partition %d of topic %q did not report its end", d.Offsets[i].Partition,
				d.Offsets[i].Topic)
		}
	}
	return nil
}

type groupDetail struct {
	Group    groupSummary        `json:"group"`
	Assignor string              `json:"assignment_strategy"`
	Share    *shareTotals        `json:"share,omitempty" doc:"Only for a share group."`
	Streams  *groups.Application `json:"streams,omitempty" doc:"Only for a streams group."`
	Members  []groups.Member     `json:"members"`
	Offsets  []groups.Offset     `json:"offsets"`
	Paging   paging              `json:"paging"`
	Warning  string              `json:"warning,omitempty"`
}

func getGroup(q *request) (*groupDetail, error) {
	found, err := groups.Describe(q.ctx, q.kafka, []string{groupName(q.http)})
	if _, err := only(found, err); err != nil {
		return nil, err
	}
	err = q.addOffsets(found)
	d := &groupDetail{Group: summarizeGroup(found[0]), Assignor: found[0].Assignor, Members: found[0].Members,
		Share: sumShare(found[0]), Streams: found[0].Streams, Warning: q.warning(err)}
	d.Offsets, d.Paging, err = sortedPage(q, found[0].Offsets, columns[groups.Offset]{
		"name":      func(o groups.Offset) sortKey { return byText(o.Topic) },
		"client":    func(o groups.Offset) sortKey { return byText(o.ClientID) },
		"partition": func(o groups.Offset) sortKey { return byNumber(o.Partition) },
		"lag":       func(o groups.Offset) sortKey { return byNumber(*cmp.Or(o.Lag, new(int64(-1)))) },
	})
	return d, err
}

func deleteGroup(q *request) (groups.Result, error) {
	return only(groups.Delete(q.ctx, q.admin, []string{groupName(q.http)}))
}
