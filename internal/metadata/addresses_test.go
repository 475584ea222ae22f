package metadata

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestWhichAddressesConflict(t *testing.T) {
	outside := func(host string) map[string]Endpoint { return map[string]Endpoint{"outside": {Host: host, Port: 9}} }
	for name, c := range map[string]struct {
		earlier, later Node
		want           string
	}{
		"the same host":    {Node{Host: "a"}, Node{ID: 1, Host: "A."}, "own korvet.broker.advertised-host"},
		"only loopback":    {Node{Host: "localhost"}, Node{ID: 1, Host: "localhost"}, "broker 0 also advertises localhost"},
		"another port":     {Node{Host: "a"}, Node{ID: 1, Host: "a", Port: 1}, "<nil>"},
		"a restart":        {Node{Host: "a"}, Node{Host: "a"}, "<nil>"},
		"across listeners": {Node{Host: "a", Port: 9}, Node{ID: 1, Host: "b", Listeners: outside("a")}, "advertised-host of outside"},
		"loopback beside other listeners": {
			Node{Host: "localhost", Listeners: outside("a")}, Node{ID: 1, Host: "localhost", Listeners: outside("b")}, "<nil>",
		},
	} {
		c.later.BootID = uuid.Max
		live := []Node{c.earlier, c.later}

		if got := fmt.Sprint(findConflict(c.later, live)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
		if got := findConflict(c.earlier, live); got != nil {
			t.Errorf("%s: the earlier broker gives way: %v", name, got)
		}
	}
}

func advertisingA(t *testing.T, broker int32, log *strings.Builder) Options {
	opt := options(t, broker)
	opt.Host = "a"
	opt.Log = slog.New(slog.NewTextHandler(log, nil))
	return opt
}

func TestAnAddressGoesToTheBrokerOnItsMachine(t *testing.T) {
	redis := redistest.Start(t)
	var log strings.Builder
	copied := open(t, redis, advertisingA(t, 1, &log))
	opt := advertisingA(t, 2, &log)
	opt.OwnHosts = 1
	owner := open(t, redis, opt)

	redistest.Eventually(t, "the conflict to be logged", func() bool {
		_ = copied.Heartbeat(t.Context())
		_ = owner.Heartbeat(t.Context())
		return strings.Contains(log.String(), "broker 2 also advertises a:9092")
	})

	for _, c := range []*Cluster{copied.Cluster, owner.Cluster} {
		if nodes := c.Nodes(); len(nodes) != 1 || nodes[0].ID != 2 {
			t.Errorf("broker %d lists %+v", c.Self().ID, nodes)
		}
	}
	if !copied.Cluster.OnStandby() || owner.Cluster.OnStandby() {
		t.Errorf("only broker 1 should be on standby:\n%s", &log)
	}
}

func TestABrokerInheritsTheAddressOfADeadOne(t *testing.T) {
	redis := redistest.Start(t)
	var log strings.Builder
	dead := advertisingA(t, 1, &log)
	dead.OwnHosts = 1
	open(t, redis, dead)

	now := time.Now()
	opt := advertisingA(t, 2, &log)
	opt.Now = func() time.Time { return now }
	heir := open(t, redis, opt)
	if heir.Cluster.AddressConflict() == nil {
		t.Error("the address is free while its holder may live")
	}

	for range 10 {
		now = now.Add(time.Second)
		if err := heir.Heartbeat(t.Context()); err != nil {
			t.Fatal(err)
		}
	}

	if heir.Cluster.OnStandby() || strings.Contains(log.String(), "ERROR") {
		t.Errorf("on standby: %t, with the log:\n%s", heir.Cluster.OnStandby(), &log)
	}
}
