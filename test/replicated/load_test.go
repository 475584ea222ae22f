package replicated

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/harness"
)

// waitLimit bounds every wait. It is no target for the speed of a failover.
const waitLimit = 90 * time.Second

func slow(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	t.Cleanup(cancel)
	return ctx
}

// eventually waits until a condition returns nil.
func eventually(t *testing.T, condition func() error) {
	t.Helper()
	deadline := time.Now().Add(waitLimit)
	for err := condition(); err != nil; err = condition() {
		if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", waitLimit, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// awaitRefusal waits until a machine is not ready for a reason.
func awaitRefusal(t *testing.T, m *harness.Machine, reason string) {
	t.Helper()
	eventually(t, func() error {
		resp, err := m.HTTPClient().Get(m.URL("/readyz"))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode == http.StatusOK || !strings.Contains(string(body), reason) {
			return fmt.Errorf("/readyz of %v answers %d %q, want a refusal because %q", m, resp.StatusCode, body, reason)
		}
		return nil
	})
}

// traffic is idempotent producers with acks=all and a consumer, whose histories are checked at the end.
type traffic struct {
	t *testing.T
	*load.Load
}

func startTraffic(t *testing.T, seeds []string, topic string) *traffic {
	t.Helper()
	// franz-go refreshes no metadata after a timeout, so it would stay with a frozen broker until its metadata expires.
	impatient := []kgo.Opt{
		kgo.RequestTimeoutOverhead(2 * time.Second), kgo.MetadataMaxAge(3 * time.Second), kgo.DialTimeout(3 * time.Second),
	}
	l, err := load.Start(limited(t), load.Config{
		Brokers: seeds, Topic: topic, Partitions: 6, Idempotent: 2, Consumers: 1, Rate: 100, Acks: kgo.AllISRAcks(),
		Timeout: time.Second, Options: impatient,
	})
	must(t, err)
	t.Cleanup(l.Abort)
	tr := &traffic{t, l}
	tr.awaitProgress()
	return tr
}

// awaitProgress waits until every partition takes writes and is read.
func (tr *traffic) awaitProgress() {
	tr.t.Helper()
	stalled := tr.Watch()
	eventually(tr.t, func() error {
		if late := stalled(); len(late) > 0 {
			return fmt.Errorf("stalled: %s", strings.Join(late, ", "))
		}
		return nil
	})
}

// finish stops the clients and checks their histories.
func (tr *traffic) finish() checker.Run {
	tr.t.Helper()
	result, err := tr.Finish(limited(tr.t))
	must(tr.t, err)
	check(tr.t, result.Run)
	return result.Run
}

// check requires every acknowledged record once, in order and at the offset that its producer and its readers saw.
func check(t *testing.T, run checker.Run) {
	t.Helper()
	if report := checker.Check(run); !report.OK() {
		t.Error(report)
	}
}

// recheck reads a topic again, and checks it against an earlier history.
func recheck(t *testing.T, seeds []string, topic string, run checker.Run) {
	t.Helper()
	var err error
	run.Final, err = load.ReadAll(limited(t), seeds, topic)
	must(t, err)
	check(t, run)
}
