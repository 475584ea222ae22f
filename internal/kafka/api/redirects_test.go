package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

func (b *broker) describeT() *kmsg.MetadataResponse {
	return do[*kmsg.MetadataResponse](b, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}, 12)
}

func TestAClientThatKeepsComingToTheWrongBrokerSeesTheLeaderChange(t *testing.T) {
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{{
		Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()},
	}}
	for name, send := range map[string]func(*broker){
		"producer": func(b *broker) { do[*kmsg.ProduceResponse](b, produceOf("t", valuesOf("a")), 9) },
		"consumer": func(b *broker) { do[*kmsg.FetchResponse](b, fetch, 11) },
	} {
		b := newBroker(t, nil)
		other := int32(1) // becomes a broker that leads the partition
		for b.describeT().Topics[0].Partitions[0].Leader == b.cluster.Self().ID {
			other++
			b.cluster.nodes = append(b.cluster.nodes, metadata.Node{ID: other, Host: "other", Port: 9093})
		}
		b.logs.fail[0] = partition.ErrNotLeader

		var leaders []int32
		for _, pauseMs := range []int64{0, 60_000, 1500, 1500, 1500} {
			b.now.Add(pauseMs)
			send(b)
			leaders = append(leaders, b.describeT().Topics[0].Partitions[0].Leader)
		}
		if want := []int32{other, other, other, -1, other}; !slices.Equal(leaders, want) {
			t.Errorf("the %s is told of the leaders %v, want %v", name, leaders, want)
		}
	}
}
