package replicated

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/faults/interrupted"
	"github.com/korvet-io/korvet/test/harness"
)

func TestATransactionAbortsOnlyAfterAnElectionThatMayHaveLostWrites(t *testing.T) {
	p := harness.StartPeers(t, 3)
	client := interrupted.Franz(t, p.Seeds(), kgo.AllowAutoTopicCreation())
	if err := p.Cluster().Sync(t.Context()); err != nil {
		t.Errorf("sync from outside the cluster: %v", err)
	}

	for _, c := range []struct {
		name    string
		crashed []*harness.Machine
		want    error
	}{
		{"primary", []*harness.Machine{p.Primary()}, nil},
		{"all", p.Machines, kerr.TransactionAbortable},
	} {
		if err := client.Play(c.name, "init,begin,send 0 debit"); err != nil {
			t.Fatal(err)
		}
		for _, step := range []func(*harness.Machine){(*harness.Machine).Freeze, (*harness.Machine).Crash, (*harness.Machine).Launch} {
			for _, m := range c.crashed {
				step(m)
			}
		}
		p.AwaitHealthy()

		if err := client.Play(c.name, "commit"); !errors.Is(err, c.want) {
			t.Errorf("after a crash of %s: got %v, want %v", c.name, err, c.want)
		}
	}
}
