package peers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/peers/election"
)

func TestNoMachineEntersAClusterAtTheCostOfData(t *testing.T) {
	empty := &report{}
	holder := &report{Report: election.Report{Position: election.Position{HasData: true}}}
	loading := &report{Report: election.Report{Fault: "it is loading data"}}
	member, leader := &report{Cluster: "x"}, &report{Cluster: "x", Coordinator: true}
	for name, c := range map[string]struct {
		reports []*report // the first is the machine's own
		want    entry     // blocked is a part of the text
	}{
		"all are empty":            {[]*report{empty, empty, empty}, entry{found: true}},
		"it alone has data":        {[]*report{holder, empty, empty}, entry{found: true}},
		"another has data":         {[]*report{empty, empty, holder}, entry{blocked: "waiting for c to begin"}},
		"two have data":            {[]*report{holder, empty, holder}, entry{blocked: "a and c each have data"}},
		"one is absent":            {[]*report{empty, empty, nil}, entry{blocked: "waiting for c"}},
		"one may have data":        {[]*report{empty, loading, empty}, entry{blocked: "waiting for b"}},
		"it may have data":         {[]*report{loading, member, leader}, entry{blocked: "loading"}},
		"a cluster runs":           {[]*report{empty, member, leader}, entry{join: "x"}},
		"it has data of its own":   {[]*report{holder, member, leader}, entry{blocked: "has data of its own"}},
		"one member has outlasted": {[]*report{empty, empty, member}, entry{blocked: "most of its members"}},
	} {
		got := chooseEntry(&view{reports: c.reports}, []string{"a", "b", "c"})
		sameReason := strings.Contains(got.blocked, c.want.blocked) && (got.blocked == "") == (c.want.blocked == "")
		if got.found != c.want.found || got.join != c.want.join || !sameReason {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestRequestsThatDoNotFitAreRefused(t *testing.T) {
	cluster := Cluster{Addresses: []string{"a", "b", "c"}, Namespace: "korvet"}
	for want, change := range map[string]func(*request){
		"":                              func(*request) {},
		"korvet.peers must be the same": func(r *request) { r.Addresses = []string{"b", "a", "c"} },
		"korvet.broker.id=1, but its position in korvet.peers is 2": func(r *request) { r.To = 2 },
		"korvet.namespace must be the same":                         func(r *request) { r.Namespace = "other" },
		"different clusters, x and y":                               func(r *request) { r.Cluster = "y" },
		"does not exist":                                            func(r *request) { r.From = 3 },
	} {
		r := request{Addresses: cluster.Addresses, Namespace: "korvet", From: 0, To: 1, Cluster: "x"}
		change(&r)
		err := r.check(cluster, 1, "x")
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestADiskKeepsItsIdentityOnlyWithItsVotes(t *testing.T) {
	dir := t.TempDir()
	d, err := openDisk(dir, 1, 3)
	if err == nil {
		err = d.change(func(s *stored) { s.Cluster, s.Record.CompleteRun = "x", "run" })
	}
	votes := filepath.Join(Dir(dir), raftFile)
	if err == nil {
		err = os.WriteFile(votes, nil, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if again, err := openDisk(dir, 1, 3); err != nil || again.read().Identity != d.read().Identity {
		t.Errorf("a restart changed the identity, or failed: %v", err)
	}
	if _, err := openDisk(dir, 2, 3); err == nil || !strings.Contains(err.Error(), "korvet.broker.id=1, not 2") {
		t.Errorf("opening with another id: %v", err)
	}
	if _, err := openDisk(dir, 1, 5); err == nil || !strings.Contains(err.Error(), "cluster of 3 machines") {
		t.Errorf("opening with another size: %v", err)
	}
	if err := os.Remove(votes); err != nil {
		t.Fatal(err)
	}
	renewed, err := openDisk(dir, 1, 3)
	if err != nil {
		t.Fatal(err)
	}
	if s := renewed.read(); s.Identity == d.read().Identity || s.Record.CompleteRun != "" || s.Cluster != "x" {
		t.Errorf("without its votes it is %+v, want a new identity in the same cluster", s)
	}
}
