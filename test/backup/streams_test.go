package backup

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAStreamsGroupIsRestoredWithItsTasks(t *testing.T) {
	original := newSite(t, "--korvet.broker.group-streams-initial-rebalance-delay-ms=0",
		"--korvet.broker.group-streams-assignment-interval-ms=0").start()
	harness.Command(t, "topics", "create", "lines", "--partitions", "2", "-b", original.broker.Addr)
	epoch := original.broker.StreamsHeartbeat(t, "app", "lines", 0).MemberEpoch
	epoch = original.broker.StreamsHeartbeat(t, "app", "lines", epoch).MemberEpoch
	target := t.TempDir()
	original.backUp(target)

	restored := newSite(t).restore(target).start()
	described := strings.Join(strings.Fields(harness.Command(t, "groups", "describe", "app", "--json", "-b", restored.broker.Addr)), "")
	for _, want := range []string{`"state":"Stable"`, `"active_tasks":{"0":[0,1]}`, `"internal_topics":["app-changelog"]`} {
		if !strings.Contains(described, want) {
			t.Errorf("%s is missing from %s", want, described)
		}
	}
	if r := restored.broker.StreamsHeartbeat(t, "app", "lines", epoch); r.ErrorCode != 0 || r.MemberEpoch != epoch {
		t.Errorf("the member of epoch %d gets %+v", epoch, r)
	}
}
