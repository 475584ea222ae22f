package freshness

import (
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func TestReasonFollowsTheWorkersRules(t *testing.T) {
	const nowMs = 10_000_000
	sealed := func(stable int64) *backlog {
		return &backlog{partition: 2, age: time.Hour, nowMs: nowMs, stable: stable,
			next: &redisstream.Segment{Last: 9, LastMs: nowMs - 60_000}}
	}
	referring := sealed(10)
	referring.next.Referenced = 1 << 20
	young, open := &backlog{age: time.Second}, &backlog{age: time.Hour}
	type config = topicconfig.Effective
	for name, c := range map[string]struct {
		change func(*facts, *config)
		oldest *backlog
		cause  Cause
		text   string
	}{
		"up to date":        {},
		"within the target": {oldest: young},
		"idle, no worker":   {change: func(f *facts, _ *config) { f.hasWorker = false }},
		"untiered":          {func(_ *facts, c *config) { c.RemoteStorage = false }, nil, Off, "remote.storage.enable"},
		"off":               {func(_ *facts, c *config) { c.RemoteCopyDisable = true }, open, Off, "copy.disable"},
		"failing":           {func(f *facts, _ *config) { f.failure = "denied" }, young, Failing, "fails: denied"},
		"failed, then gone": {func(f *facts, _ *config) { f.failure, f.hasWorker = "denied", false }, nil, NoWorker, ""},
		"no target":         {func(_ *facts, c *config) { c.RemoteTargetLagMs = -1 }, young, Delayed, "segment.ms"},
		"copy lag":          {func(_ *facts, c *config) { c.RemoteCopyLagMs = 60_001 }, sealed(5), Delayed, "copy.lag.ms"},
		"copy lag passed":   {func(_ *facts, c *config) { c.RemoteCopyLagMs = 60_000 }, sealed(10), Pending, ""},
		"references":        {func(_ *facts, c *config) { c.RemoteCopyLagMs = -1 }, referring, Pending, ""},
		"transaction":       {nil, sealed(9), Transaction, `offset 9 of partition 2 (transactional id "till")`},
		"later transaction": {nil, sealed(10), Pending, ""},
		"not sealed":        {func(f *facts, _ *config) { f.workerFailure = "NOPERM" }, open, Pending, "reports: NOPERM"},
	} {
		f := facts{config: &config{RemoteStorage: true, RemoteTargetLagMs: 5000}, hasWorker: true,
			transaction: func(int32) string { return "till" }}
		if c.change != nil {
			c.change(&f, f.config)
		}
		got := f.explain(c.oldest)
		if got == nil {
			got = &Reason{}
		}
		if got.Cause != c.cause || !strings.Contains(got.Message, c.text) {
			t.Errorf("%s: %+v, want %s with %q", name, got, c.cause, c.text)
		}
	}
}
