package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// These ask Cluster.Status for a broker's queries, or to stop the one whose id follows, with the user who stops it.
// Neither is a topic's name.
const (
	queriesRequest = ":queries"
	stopRequest    = ":stop "
)

// AnswerAboutQueries responds to the argument of Cluster.Status, if that lists or stops queries.
func AnswerAboutQueries(queries *engine.Engine, request string) (_ BrokerStatus, ok bool) {
	if arguments, isStop := strings.CutPrefix(request, stopRequest); isStop {
		id, by, _ := strings.Cut(arguments, " ")
		queries.Stop(id, by)
		return BrokerStatus{}, true
	}

	if request != queriesRequest {
		return BrokerStatus{}, false
	}
	return BrokerStatus{Queries: append([]result.Running{}, queries.Running()...)}, true
}

type queryList struct {
	Queries []result.Running `json:"queries" doc:"The oldest first."`
	Warning string           `json:"warning,omitempty" doc:"Names the brokers whose queries are missing."`
}

// listQueries shows an administrator all queries, and others their own. A query's text can hold personal data, so it
// takes more than the right to describe the cluster.
func listQueries(q *request) (*queryList, error) {
	seesAll := q.access.Allows(acl.Alter, acl.Cluster, acl.ClusterName)
	user := security.CallerFrom(q.ctx).Principal.String()
	nodes := q.Metadata.Cluster.Nodes()

	list := &queryList{Queries: []result.Running{}}
	var silent []string
	for i, status := range q.statuses(nodes, queriesRequest) {
		if status.Queries == nil {
			silent = append(silent, fmt.Sprint(nodes[i].ID))
		}
		for _, query := range status.Queries {
			query.Broker = nodes[i].ID
			if seesAll || query.User == user {
				list.Queries = append(list.Queries, query)
			}
		}
	}

	slices.SortStableFunc(list.Queries, func(a, b result.Running) int { return cmp.Compare(b.AgeMs, a.AgeMs) })
	if len(silent) > 0 {
		list.Warning = "the queries of these brokers are missing, because they do not respond or are older than 0.8.0: " +
			strings.Join(silent, ", ")
	}
	return list, nil
}

func stopQuery(q *request) (*result.Running, error) {
	list, err := listQueries(q)
	if err != nil {
		return nil, err
	}

	id := q.http.PathValue("id")
	i := slices.IndexFunc(list.Queries, func(query result.Running) bool { return query.ID == id })
	switch {
	case i < 0 && list.Warning != "":
		return nil, failure(http.StatusServiceUnavailable, "cannot find the query %.100q: %s", id, list.Warning)
	case i < 0:
		return nil, failure(http.StatusNotFound, "there is no query %.100q: it may have ended", id)
	}

	query := &list.Queries[i]
	_, err = q.Status(q.ctx, query.Broker, stopRequest+id+" "+security.CallerFrom(q.ctx).Principal.String())
	q.recordChange("stop", "query", id, err)
	return query, err
}
