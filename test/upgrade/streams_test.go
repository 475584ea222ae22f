package upgrade

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestStreamsGroupsWaitForTheUpgrade(t *testing.T) {
	in, _ := startRelease(t, harness.Format6)
	if _, err := groups.Describe(t.Context(), connect(t, in.broker.Addr), []string{"app"}); !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("describing an unknown group on the old release: %v", err)
	}

	in.broker.Upgrade()
	refusal := in.broker.StreamsHeartbeat(t, "app", "lines", 0)
	if refusal.ErrorMessage == nil || !strings.Contains(*refusal.ErrorMessage, "korvet upgrade") {
		t.Fatalf("before korvet upgrade: %+v", refusal)
	}

	harness.Command(t, "upgrade", "--redis-uri", "redis://"+in.broker.RedisAddr)
	redistest.Eventually(t, "a member joins", func() bool {
		return in.broker.StreamsHeartbeat(t, "app", "lines", 0).ErrorCode == 0
	})
}
