package api

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// fakeCommands has verifications that run until finish is closed, and records the changes.
type fakeCommands struct {
	Commands
	Reports
	started, cancelled chan string
	finish             chan struct{}
	changes            []string
}

func withCommands(t *testing.T) (*broker, *fakeCommands) {
	commands := &fakeCommands{started: make(chan string, 8), cancelled: make(chan string, 8), finish: make(chan struct{})}
	b := newBroker(t, nil)
	b.deps.Commands = commands
	b.deps.Reports = commands
	b.rebuild()
	return b, commands
}

func (f *fakeCommands) TopicOf(name string) string { return name }

func (f *fakeCommands) Verify(ctx context.Context, _ acl.Access, name string, progress func(any)) (any, error) {
	f.started <- name
	progress("half")
	select {
	case <-f.finish:
		return "whole", nil
	case <-ctx.Done():
		f.cancelled <- name
		return nil, ctx.Err()
	}
}

func (f *fakeCommands) ChangeRewrite(context.Context, string, bool) (any, error) {
	f.changes = append(f.changes, "rewrite")
	return "changed", nil
}

func (f *fakeCommands) Upgrade(context.Context, int) error {
	f.changes = append(f.changes, "upgrade")
	return nil
}

// pollVerify returns the state of a verification in JSON, or "" if the broker does not know the report.
func (b *broker) pollVerify(name string) string {
	resp := do[*kmsg.DescribeConfigsResponse](b, reportwire.Request(reportwire.VerifyPrefix+name), 4)
	if len(resp.Resources[0].Configs) == 0 {
		return ""
	}
	return *resp.Resources[0].Configs[0].Value
}

func expectName(t *testing.T, names <-chan string, want string) {
	t.Helper()
	select {
	case got := <-names:
		if got != want {
			t.Errorf("got the job for %s, want %s", got, want)
		}
	case <-time.After(waitTimeout):
		t.Fatalf("waited for the job for %s", want)
	}
}

func TestAJobOutlastsItsRequests(t *testing.T) {
	t.Parallel()
	b, commands := withCommands(t)
	await := func(want string) {
		for deadline := time.Now().Add(waitTimeout); b.pollVerify("t") != want; {
			if time.Now().After(deadline) {
				t.Fatalf("waited for the state %s", want)
			}
		}
	}

	await(`{"progress":"half"}`)
	close(commands.finish)
	await(`{"result":"whole"}`)

	if len(commands.started) != 1 {
		t.Errorf("%d jobs were started, want 1", len(commands.started))
	}
}

func TestAReportEndsWithItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closed atomic.Bool
		ctx, cancel := context.WithTimeout(t.Context(), reportwire.Timeout)
		defer cancel()
		go cancelIfClosed(ctx, closed.Load, cancel)

		time.Sleep(time.Minute)
		if ctx.Err() != nil {
			t.Fatal("the report has ended although its client waits")
		}

		closed.Store(true)
		<-ctx.Done()
		if ctx.Err() != context.Canceled {
			t.Errorf("the report has run until %v", ctx.Err())
		}
	})
}

func TestAJobEndsWithItsConnectionOrTheNextJob(t *testing.T) {
	t.Parallel()
	b, commands := withCommands(t)

	b.pollVerify("t")
	b.pollVerify("t3")
	expectName(t, commands.cancelled, "t")

	b.drain()
	expectName(t, commands.cancelled, "t3")
}

func TestOnlyAClientsOwnRequestForAChangeChangesSomething(t *testing.T) {
	b, commands := withCommands(t)
	change := func(validateOnly bool) (rewrite, upgrade int16) {
		rewriting := reportwire.RewriteRequest("t", false)
		rewriting.ValidateOnly = validateOnly
		upgrading := reportwire.UpgradeRequest(metadata.NewestFormat, time.Minute)
		upgrading.ValidateOnly = validateOnly
		return do[*kmsg.IncrementalAlterConfigsResponse](b, rewriting, 1).Resources[0].ErrorCode,
			do[*kmsg.UpdateFeaturesResponse](b, upgrading, 2).ErrorCode
	}
	expectRefusal := func(why string, validateOnly bool) {
		rewrite, upgrade := change(validateOnly)
		if rewrite != kerr.InvalidConfig.Code || upgrade != kerr.InvalidUpdateVersion.Code || commands.changes != nil {
			t.Errorf("%s: the codes are %d and %d, and the changes %v", why, rewrite, upgrade, commands.changes)
		}
	}

	expectRefusal("a validation", true)

	b.conn.Listener = metadata.RelayListener
	expectRefusal("the console's relay", false)
	if state := b.pollVerify("t"); state != "" {
		t.Errorf("the console's relay has started a job: %s", state)
	}

	b.conn.Listener = ""
	rewrite, upgrade := change(false)
	if rewrite != 0 || upgrade != 0 || !slices.Equal(commands.changes, []string{"rewrite", "upgrade"}) {
		t.Errorf("the codes are %d and %d, and the changes %v", rewrite, upgrade, commands.changes)
	}
}
