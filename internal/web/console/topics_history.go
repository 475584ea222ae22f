package console

import (
	"cmp"
	"fmt"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// historyQuery asks Cluster.Status for the history of the topic that follows it. Like trafficQuery, it is no topic's name.
const historyQuery = ":history "

// HistoryTopic reports whether the argument of Cluster.Status asks for the history of a topic's traffic, and of which.
func HistoryTopic(query string) (topic string, ok bool) {
	return strings.CutPrefix(query, historyQuery)
}

type trafficHistory struct {
	Points  []throughput `json:"traffic" doc:"All brokers together, a point every 2 seconds, oldest first."`
	Warning string       `json:"warning,omitempty"`
}

func getTraffic(q *request) (*trafficHistory, error) {
	t, err := q.topic(acl.Describe)
	if err != nil {
		return nil, err
	}

	result := &trafficHistory{}
	nodes := q.Metadata.Cluster.Nodes()
	var histories [][]metrics.Traffic
	for i, status := range q.statuses(nodes, historyQuery+t.Name) {
		if status.History == nil {
			result.Warning = fmt.Sprintf("broker %d has not reported its share of the traffic", nodes[i].ID)
			continue
		}
		histories = append(histories, status.History)
	}
	result.Points = sumHistories(histories)
	return result, nil
}

// sumHistories adds samples of the same age, so the brokers' clocks need not agree. It goes back only as far as the
// shortest history, because that broker's earlier share is unknown.
func sumHistories(histories [][]metrics.Traffic) []throughput {
	points := []throughput{}
	if len(histories) == 0 {
		return points
	}
	shortest := metrics.TrafficSamples
	for _, h := range histories {
		shortest = min(shortest, len(h))
	}

	for age := shortest; age > 0; age-- {
		var sum metrics.Traffic
		for _, h := range histories {
			sum.Add(h[len(h)-age])
		}
		points = append(points, throughputOf(sum, metrics.TrafficInterval))
	}
	return points
}

type chartedTopic struct {
	*topicDetail
	Charts []chart
	Idle   []topicconfig.IdleRetention
}

func topicPage(q *request) (*chartedTopic, error) {
	var history *trafficHistory
	var historyErr error
	var running sync.WaitGroup
	running.Go(func() { history, historyErr = getTraffic(q) }) // A broker that is down delays both.
	d, err := getTopic(q)
	running.Wait()
	if err := cmp.Or(err, historyErr); err != nil {
		return nil, err
	}

	d.Warning = cmp.Or(d.Warning, history.Warning)
	page := &chartedTopic{topicDetail: d, Charts: throughputCharts(history.Points)}
	if d.Topic.Policy == nil {
		return page, nil
	}
	if t, err := q.topic(acl.DescribeConfigs); err == nil {
		page.Idle = t.Config.IdleRetentions(q.Metadata.Schema().Chosen(t.Name, t.Configs))
	}
	return page, nil
}
