package redistest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// MasterName is the name under which the Sentinels monitor the primary.
const MasterName = "korvet"

// staggerMs separates the Sentinels' timeouts, because two that notice a failure at once may split their vote. One that has
// noticed asks the others every second, so no two timeouts may differ by a whole second either.
const staggerMs = 333

// Sentinel is a primary with replicas and three Sentinels.
type Sentinel struct {
	members
	Sentinels []*Server
}

// MachineName is the password with which the i-th server and Sentinel log in to the others, so that a proxy can tell
// them apart. Redis's default user accepts any password.
func MachineName(i int) string { return fmt.Sprint("machine-", i) }

// StartSentinel starts them and returns when a failover is possible.
func StartSentinel(t testing.TB, spec Spec) *Sentinel {
	t.Helper()
	d := &Sentinel{members: members{t: t, spec: spec}}
	identify := func(s *Server) string {
		return fmt.Sprintf("replica-announce-port %s\nmasteruser default\nmasterauth %s\n", s.announcedPort(),
			MachineName(len(d.servers)))
	}
	primary := d.start(identify)
	for range spec.Replicas {
		d.start(func(s *Server) string { return identify(s) + "replicaof 127.0.0.1 " + primary.announcedPort() + "\n" })
	}
	d.await("the replicas to be online", func() bool { return len(d.replicasOf(primary)) == spec.Replicas })
	for i := range 3 {
		downAfterMs := spec.failureTimeoutMs() + int64(i)*staggerMs
		d.Sentinels = append(d.Sentinels, startWithConfig(t, []string{"--sentinel"}, func(s *Server) string {
			if spec.Proxy != nil {
				s.announced = spec.Proxy(s.Addr())
			}
			return fmt.Sprintf(`sentinel monitor %s 127.0.0.1 %s 2
sentinel down-after-milliseconds %[1]s %[3]d
sentinel failover-timeout %[1]s 4000
sentinel auth-user %[1]s default
sentinel auth-pass %[1]s %[4]s
sentinel sentinel-user default
sentinel sentinel-pass %[4]s
sentinel announce-port %[5]s
`, MasterName, primary.announcedPort(), downAfterMs, MachineName(i), s.announcedPort())
		}))
	}
	d.AwaitHealthy()
	return d
}

// Nodes lists the addresses of the Sentinels.
func (d *Sentinel) Nodes() (addresses []string) {
	for _, s := range d.Sentinels {
		addresses = append(addresses, s.Announced())
	}
	return addresses
}

// Settings implements Deployment.
func (d *Sentinel) Settings() []string {
	return []string{
		"--korvet.redis.sentinel.master=" + MasterName, "--korvet.redis.sentinel.nodes=" + strings.Join(d.Nodes(), ","),
	}
}

// agree reports whether all running Sentinels have this value in a field of SENTINEL MASTER.
func (d *Sentinel) agree(field, want string) bool {
	return !slices.ContainsFunc(running(d.Sentinels), func(s *Server) bool {
		got := ""
		s.try("SENTINEL", "MASTER", MasterName).Pairs(func(name string, value resp.Value) {
			if name == field {
				got = value.Str
			}
		})
		return got != want
	})
}

// Primary implements Deployment.
func (d *Sentinel) Primary(string) *Server {
	d.t.Helper()
	up, i := running(d.servers), -1
	d.await("the Sentinels to agree on a running primary", func() bool {
		i = slices.IndexFunc(up, func(s *Server) bool { return d.agree("port", s.announcedPort()) })
		return i >= 0
	})
	return up[i]
}

// Failover implements Deployment. The old primary accepts writes for another ten seconds or so, until Sentinel demotes
// it.
func (d *Sentinel) Failover(string) {
	d.t.Helper()
	old := d.Primary("")
	d.await("Sentinel to begin a failover", func() bool {
		return running(d.Sentinels)[0].Text("SENTINEL", "FAILOVER", MasterName) == "OK"
	})
	d.await("a replica to be promoted", func() bool { return d.Primary("") != old })
}

// PreventSplitVote lets only one Sentinel begin a failover while the Sentinel with index absent is down. If both others
// begin at once, each votes for itself, and they wait for twice the failover-timeout. A Sentinel whose quorum is out of
// reach begins none, but still votes.
func (d *Sentinel) PreventSplitVote(absent int) {
	d.t.Helper()
	voter := (absent + 1) % len(d.Sentinels)
	for i, s := range d.Sentinels {
		quorum := "2"
		if i == voter {
			quorum = "3"
		}
		reply := s.Text("SENTINEL", "SET", MasterName, "quorum", quorum)
		if reply != "OK" {
			d.t.Fatalf("set the quorum of Sentinel %d: %s", i, reply)
		}
	}
}

// AwaitHealthy implements Deployment.
func (d *Sentinel) AwaitHealthy() {
	d.t.Helper()
	d.await("the Sentinels and replicas to be ready", func() bool {
		return len(d.replicasOf(d.Primary("")))+1 == len(running(d.servers)) &&
			d.agree("flags", "master") && d.agree("num-other-sentinels", "2") &&
			d.agree("num-slaves", strconv.Itoa(d.spec.Replicas))
	})
}
