package console

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestShareGroupsShowRecordsInFlightAndRedeliveries(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true, Args: []string{"--korvet.broker.group-share-record-lock-duration-ms=1h"}})
	a.expect(`POST /topics {"topic":"jobs","partitions":1}`, 200)
	client := kafka(t, p)
	check(t, client.ProduceSync(t.Context(), numbered("jobs", 5, 1, time.Now())...).FirstErr())
	_, err := kadm.NewClient(client).AlterShareGroupOffsets(t.Context(), "workers", kadm.Offsets{"jobs": {0: {At: 1}}})
	check(t, err)
	member := kafka(t, p, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
	member.PollFetches(t.Context()).Records()[0].Ack(kgo.AckRelease)
	check(t, member.FlushAcks(t.Context()))
	member.PollFetches(t.Context())

	a.expect("GET /groups/workers", 200, `"type":"share"`, `"lag":4`, `"share":{"in_flight":1,"redeliveries":1}`)
	a.expect("GET /topics/jobs/groups", 200, `"group":"workers"`, `"lag":4`)
	if status, page := p.Brokers[0].Get("/groups/workers"); status != 200 || !strings.Contains(page, `id="in-flight">1<`) ||
		!strings.Contains(page, "Start offset") {
		t.Errorf("status %d:\n%s", status, page)
	}
	if flying, again := p.Metric("korvet_share_group_in_flight"), p.Metric("korvet_share_group_redeliveries_total"); flying != 1 || again != 1 {
		t.Errorf("the metrics show %v records in flight and %v redeliveries", flying, again)
	}
	member.Close()
	a.expect(`POST /groups/workers/reset {"strategy":"to-latest","execute":true}`, 200, `"new_offset":5`)
	a.expect("GET /groups/workers", 200, `"lag":0`, `"redeliveries":0`)
}
