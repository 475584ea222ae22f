package console

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAStreamsGroupShowsWhyItIsNotReady(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	b := p.Brokers[0]
	b.StreamsHeartbeat(t, "app", "lines", 0)

	const problem = "Source topics do not exist: lines"
	a.expect("GET /groups", 200, `"type":"streams"`, `"state":"NotReady"`)
	a.expect("GET /groups/app", 200, `"problem":"`+problem)
	if status, page := b.Get("/groups/app"); status != 200 || !strings.Contains(page, problem) {
		t.Errorf("status %d:\n%s", status, page)
	}

	a.expect(`POST /topics {"topic":"lines","partitions":1}`, 200)
	b.StreamsHeartbeat(t, "app", "lines", -1)
	a.expect(`POST /groups/app/reset {"strategy":"to-latest","topic":"lines","execute":true}`, 200, `"new_offset":0`)
	a.expect("GET /topics/lines/groups", 200, `"group":"app"`, `"type":"streams"`)
}
