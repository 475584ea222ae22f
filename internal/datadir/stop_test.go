package datadir

import (
	"testing"
	"time"
)

func TestARewriteAtAStopEndsBeforeTheProcessIsKilled(t *testing.T) {
	for docker, grace := range map[bool]time.Duration{true: 10 * time.Second, false: stopLimit} {
		if limit := rewriteLimitAtStop("/var/lib/korvet", docker); limit <= 0 || limit >= grace {
			t.Errorf("the limit is %v of %v", limit, grace)
		}
	}

	if limit := rewriteLimitAtStop("/tmp/"+temporaryPrefix+"1", false); limit != 0 {
		t.Errorf("a temporary directory gets %v", limit)
	}
}
