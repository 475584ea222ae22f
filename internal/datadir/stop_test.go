package datadir

import (
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config"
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

func TestTheImageHasDockersLimitBelowAnyInit(t *testing.T) {
	t.Setenv(config.ContainerVariable, "true")
	for kubernetes, want := range map[string]bool{"": true, "10.96.0.1": false} {
		t.Setenv("KUBERNETES_SERVICE_HOST", kubernetes)
		if got := isStoppedByDocker(); got != want {
			t.Errorf("with Kubernetes at %q: got %v, want %v", kubernetes, got, want)
		}
	}
}
