package api

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
)

func TestReplicasCountTheRealCopies(t *testing.T) {
	healthy := []bool{true, true, true}
	for _, c := range []struct {
		name    string
		leader  int32
		live    []int32
		members []bool
		want    string // replicas, in sync, offline
	}{
		{"no replicated cluster", 1, []int32{0, 1}, nil, "[1] [1] []"},
		{"healthy", 1, []int32{0, 1, 2}, healthy, "[1 2 0] [1 2 0] []"},
		{"a member catches up", 1, []int32{0, 1, 2}, []bool{true, true, false}, "[1 2 0] [1 0] []"},
		{"a member's broker has left", 1, []int32{0, 1}, healthy, "[1 2 0] [1 0] [2]"},
		{"the leader catches up", 0, []int32{0, 1, 2}, []bool{false, true, true}, "[0 1 2] [0 1 2] []"},
		{"a further broker leads", 7, []int32{0, 1, 2, 7}, healthy, "[7 1 2] [7 1 2] []"},
		{"a further broker hides no failure", 7, []int32{1, 2, 7}, healthy, "[7 2 0] [7 2] [0]"},
		{"a further broker is alone", 7, []int32{7}, make([]bool, 3), "[7 1 2] [7] [1 2]"},
	} {
		var live []metadata.Node
		for _, id := range c.live {
			live = append(live, metadata.Node{ID: id})
		}

		set := newReplicaSet(c.leader, live, c.members)
		if got := fmt.Sprint(set.replicas, set.inSync, set.offline); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestOfflineMembersAreDescribedAndAssignable(t *testing.T) {
	b := newBroker(t, nil)
	b.deps.Members = func() []bool { return []bool{false, true, false} }
	b.rebuild()
	const want = "[1 2 0] [1] [2 0]"

	for version, want := range map[int16]string{0: "[1] [1] []", 1: "[1 2 0] [1] []", 13: want} {
		p := do[*kmsg.MetadataResponse](b, metadataOf("t"), version).Topics[0].Partitions[0]
		if got := fmt.Sprint(p.Replicas, p.ISR, p.OfflineReplicas); got != want {
			t.Errorf("Metadata v%d: %s, want %s", version, got, want)
		}
	}

	described := do[*kmsg.DescribeTopicPartitionsResponse](b, kmsg.NewPtrDescribeTopicPartitionsRequest(), 0)
	p := described.Topics[0].Partitions[0]
	if got := fmt.Sprint(p.Replicas, p.ISR, p.OfflineReplicas); got != want {
		t.Errorf("DescribeTopicPartitions: %s, want %s", got, want)
	}

	for want, replicas := range map[string][]int32{
		"OK": {1, 0, 2}, "UNSUPPORTED_VERSION": {0, 1, 2}, "INVALID_REPLICA_ASSIGNMENT": {1, 2, 3},
	} {
		err := b.api.handlers.cluster.reassign(t.Context(), "t", 0, replicas)
		if got := codeName(errorCode(err)); got != want {
			t.Errorf("reassigning to %v: %s, want %s", replicas, got, want)
		}
	}
}
