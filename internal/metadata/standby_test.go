package metadata

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestNoBrokerPlacesPartitionsOnOneThatIsOnStandby(t *testing.T) {
	redis := redistest.Start(t)
	off := false
	opt := options(t, 2)
	opt.OnStandby = func() bool { return off }
	sick := open(t, redis, opt)
	other := open(t, redis, options(t, 1))

	for _, want := range []int{2, 1, 1, 2} {
		off = want == 1
		if err := errors.Join(sick.Heartbeat(t.Context()), other.Heartbeat(t.Context())); err != nil {
			t.Fatal(err)
		}

		for _, c := range []*Cluster{sick.Cluster, other.Cluster} {
			if nodes := c.Nodes(); len(nodes) != want || nodes[0].ID != 1 || c.CutOff() {
				t.Errorf("broker %d lists %+v, want the first %d; cut off: %t", c.Self().ID, nodes, want, c.CutOff())
			}
		}
		if sick.Cluster.OnStandby() != off {
			t.Errorf("OnStandby is not %t", off)
		}
	}
}

func TestABrokerThatStartsOnStandbyIsNotCutOff(t *testing.T) {
	redis := redistest.Start(t)
	open(t, redis, options(t, 1))

	var log strings.Builder
	opt := options(t, 2)
	opt.OnStandby = func() bool { return true }
	opt.Log = slog.New(slog.NewTextHandler(&log, nil))
	nodes := open(t, redis, opt).Cluster.Nodes()

	if len(nodes) != 1 || strings.Contains(log.String(), "cut off") {
		t.Errorf("it lists %+v, want only the other broker, and has logged:\n%s", nodes, &log)
	}
}
