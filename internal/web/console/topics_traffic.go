package console

import (
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
)

// trafficQuery asks Cluster.Status for the traffic of the topics that follow it after spaces, or else of all. No topic
// can have this name.
const trafficQuery = ":traffic"

// TrafficTopics reports whether the argument of Cluster.Status asks for the traffic of topics, and of which.
func TrafficTopics(query string) (topics []string, ok bool) {
	list, ok := strings.CutPrefix(query, trafficQuery)
	return strings.Fields(list), ok
}

type throughput struct {
	Records  float64 `json:"records_per_second" doc:"Produced."`
	BytesIn  float64 `json:"bytes_in_per_second"`
	BytesOut float64 `json:"bytes_out_per_second"`
}

// topicTraffic is the sum of all brokers, by topic. It is nil if a broker's share is unknown.
type topicTraffic map[string]metrics.Traffic

func (all topicTraffic) of(topic string) *throughput {
	if all == nil {
		return nil
	}
	return new(throughputOf(all[topic], metrics.TopicTrafficWindow))
}

func throughputOf(t metrics.Traffic, during time.Duration) throughput {
	rate := func(n int64) float64 { return float64(n) / during.Seconds() }
	return throughput{rate(t.Records), rate(t.BytesIn), rate(t.BytesOut)}
}

// traffic asks every broker about some topics, or else about all. Each counts only the partitions that it leads.
func (q *request) traffic(topics ...*metadata.Topic) (topicTraffic, error) {
	query := []string{trafficQuery}
	for _, t := range topics {
		query = append(query, t.Name)
	}
	nodes := q.Metadata.Cluster.Nodes()
	all := topicTraffic{}
	for i, status := range q.statuses(nodes, strings.Join(query, " ")) {
		if status.Topics == nil {
			return nil, fmt.Errorf("broker %d has not reported its throughput", nodes[i].ID)
		}
		for topic, t := range status.Topics {
			t.Add(all[topic])
			all[topic] = t
		}
	}
	return all, nil
}

// startTraffic calls traffic in the background, because a broker that is down takes its time. The result waits for it.
func (q *request) startTraffic(topics ...*metadata.Topic) func() (topicTraffic, error) {
	var all topicTraffic
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		if len(topics) > 0 {
			all, err = q.traffic(topics...)
		}
	}()
	return func() (topicTraffic, error) {
		<-done
		return all, err
	}
}

func trafficSurvey() survey {
	return survey{"traffic", func(q *request) (figures, error) {
		all, err := q.traffic()
		f := figures{}
		for topic, t := range all {
			f.set("in", topic, t.BytesIn)
			f.set("out", topic, t.BytesOut)
		}
		return f, err
	}}
}
