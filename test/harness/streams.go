package harness

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// StreamsHeartbeat sends a heartbeat for the only member of a streams group, which the broker must coordinate. With epoch
// 0 the member joins. Its application reads one topic as a table, and has a second store in GROUP-changelog.
func (b *Broker) StreamsHeartbeat(t testing.TB, group, topic string, epoch int32) *kmsg.StreamsGroupHeartbeatResponse {
	t.Helper()
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = group, "thread", epoch
	if epoch == 0 {
		req.RebalanceTimeoutMillis = 60_000
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
				SubtopologyID: "0", SourceTopics: []string{topic},
				StateChangelogTopics: []kmsg.TopicInfo{{Topic: topic}, {Topic: group + "-changelog"}},
			}},
		}
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
	if err != nil {
		t.Fatal(err)
	}
	return resp
}
