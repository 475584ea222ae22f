package replicated

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

func TestAllMachinesRestartInAnyOrder(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	run := startTraffic(t, p.Seeds(), "events").finish()
	for _, m := range p.Machines {
		m.Stop()
	}
	p.Machines[0].Launch() // it has missed the most
	p.Machines[1].Launch()

	// The last machine could not deregister, so it keeps its partitions while it may still reconnect.
	for _, m := range p.Machines[:2] {
		m.AwaitReady()
		redistest.Eventually(t, "the partitions to leave the absent broker", func() bool {
			leaders, err := probe.Broker(m.Addr).Leaders("events")
			return err == nil && len(leaders) > 0 && !leaders[2]
		})
	}
	recheck(t, p.Seeds()[:2], "events", run)
	p.Machines[2].Launch()
	requireNoLoss(t, p)
}

// startAlone runs a broker without peers in a data directory, and produces to a topic.
func startAlone(t *testing.T, topic string) (dir string, recheckOn func(seeds []string)) {
	dir = t.TempDir()
	alone := harness.Start(t, harness.Options{Own: true, DataDir: dir})
	run := startTraffic(t, []string{alone.Addr}, topic).finish()
	alone.Stop()
	return dir, func(seeds []string) { recheck(t, seeds, topic, run) }
}

func TestOneMachineWithDataGrowsToThree(t *testing.T) {
	slow(t)
	first, recheckFirst := startAlone(t, "events")
	second, _ := startAlone(t, "others")
	p := harness.NewPeers(t, 3)
	for id, dir := range []string{t.TempDir(), second, first} {
		p.Machines[id] = p.NewMachine(id, dir)
		p.Machines[id].Launch()
	}
	awaitRefusal(t, p.Machines[0], "each have data")

	p.Machines[1].Stop()
	p.Machines[1].LoseDisk()
	p.Machines[1].Launch()
	p.AwaitHealthy()
	p.Machines[2].Stop()
	recheckFirst(p.Seeds()[:2])

	member := harness.Prepare(t, harness.Options{DataDir: first})
	member.Launch()
	if member.AwaitExit() == 0 || !strings.Contains(member.Logs(), "belongs to a replicated cluster") {
		t.Errorf("a member's data directory was used without its peers:\n%s", member.Logs())
	}
}

func TestForeignDataNeitherJoinsNorIsOverwritten(t *testing.T) {
	slow(t)
	foreign, recheckForeign := startAlone(t, "others")
	p := harness.StartPeers(t, 3)
	run := startTraffic(t, p.Seeds(), "events").finish()
	p.Machines[2].Stop()
	stranger := p.NewMachine(2, foreign)
	stranger.Launch()
	awaitRefusal(t, stranger, "has data of its own")
	recheck(t, p.Seeds()[:2], "events", run)
	stranger.Stop()
	recheckForeign([]string{harness.Start(t, harness.Options{Own: true, DataDir: foreign}).Addr})
}

func TestASurvivorBeginsANewClusterOnlyOnRequest(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	run := startTraffic(t, p.Seeds(), "events").finish()
	survivor := p.Machines[p.AwaitHealthy().Primary]
	lost := slices.DeleteFunc(slices.Clone(p.Machines), func(m *harness.Machine) bool { return m == survivor })
	for _, m := range lost {
		m.Crash()
		m.LoseDisk()
	}
	for _, m := range lost {
		m.Launch()
	}
	awaitRefusal(t, lost[0], "korvet docs runbooks/most-machines-lost")

	for _, m := range p.Machines {
		m.Stop()
	}
	must(t, os.RemoveAll(peers.Dir(survivor.DataDir)))
	for _, m := range lost {
		m.LoseDisk()
	}
	for _, m := range p.Machines {
		m.Launch()
	}
	p.AwaitHealthy()
	recheck(t, p.Seeds(), "events", run)
}

func TestSettingsThatDisagreeAreNamed(t *testing.T) {
	slow(t)
	p := harness.NewPeers(t, 3)
	otherSecret := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(otherSecret, []byte(rand.Text()), 0o600))
	unused := fmt.Sprint("127.0.0.1:", redistest.FreePort(t))
	right := p.NewMachine(0, t.TempDir())
	right.Launch()
	for reason, arg := range map[string]string{
		"the peer secrets differ":           "--korvet.peer-secret-file=" + otherSecret,
		"korvet.peers must be the same":     "--korvet.peers=" + strings.Join([]string{p.Addresses[0], p.Addresses[1], unused}, ","),
		"korvet.namespace must be the same": "--korvet.namespace=other",
	} {
		wrong := p.NewMachine(1, t.TempDir(), arg)
		wrong.Launch()
		awaitRefusal(t, wrong, reason)
		awaitRefusal(t, right, reason)
		wrong.Stop()
	}
}

func TestTablesNeedADirectoryThatIsShared(t *testing.T) {
	slow(t)
	p := harness.NewPeers(t, 3)
	shared := "--korvet.storage.remote.path=file://" + t.TempDir()
	for id, path := range []string{shared, shared, "--korvet.storage.remote.path=file://" + t.TempDir()} {
		p.Machines[id] = p.NewMachine(id, t.TempDir(), path)
		p.Machines[id].Launch()
	}
	awaitRefusal(t, p.Machines[2], "does not share with "+p.Addresses[0]+" and "+p.Addresses[1])
	p.Machines[0].AwaitReady()
	p.Machines[1].AwaitReady()
}

func TestFurtherBrokersJoinWithoutARedis(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	further := p.NewMachine(3, t.TempDir())
	further.Launch()
	further.AwaitReady()
	if entries, _ := os.ReadDir(further.DataDir); len(entries) > 0 {
		t.Errorf("the further broker has a data directory with %d entries", len(entries))
	}
	tr := startTraffic(t, []string{further.Addr}, "events")
	end := freeze(p.Primary())
	tr.awaitProgress()
	end()
	requireNoLoss(t, p)
	tr.finish()
}

func TestTheSecretChangesWithoutARestart(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	tr := startTraffic(t, p.Seeds(), "events")
	content, err := os.ReadFile(p.SecretFile)
	must(t, err)
	old, next := string(content), rand.Text()+"\n"
	oldFile := filepath.Join(t.TempDir(), "old")
	must(t, os.WriteFile(oldFile, content, 0o600))
	outsider := &harness.Peers{}
	*outsider = *p
	outsider.SecretFile = oldFile
	before, err := outsider.Cluster().DialPrimary(limited(t))
	must(t, err)
	defer before.Close()

	for step, text := range []string{old + next, next + old, next} {
		must(t, os.WriteFile(p.SecretFile+".new", []byte(text), 0o600))
		must(t, os.Rename(p.SecretFile+".new", p.SecretFile))
		for _, m := range p.Machines {
			eventually(t, func() error {
				if n := strings.Count(m.Logs(), "the peer secret has changed"); n <= step {
					return fmt.Errorf("%v has seen %d changes", m, n)
				}
				return nil
			})
		}
		tr.awaitProgress()
	}

	must(t, before.SetDeadline(time.Now().Add(waitLimit)))
	if _, err := before.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a connection with the old secret stays open")
	}
	if _, err := outsider.Cluster().DialPrimary(limited(t)); err == nil || !strings.Contains(err.Error(), "secrets differ") {
		t.Errorf("connecting with the old secret: %v, want a refusal", err)
	}
	requireNoLoss(t, p)
	tr.finish()
}

func TestRedisIsReachedOnlyWithTheSecret(t *testing.T) {
	t.Parallel()
	p := harness.StartPeers(t, 3)
	ask := func(c net.Conn, command string) string {
		defer c.Close()
		must(t, c.SetDeadline(time.Now().Add(waitLimit)))
		_, err := io.WriteString(c, command+"\r\nQUIT\r\n")
		must(t, err)
		reply, _ := io.ReadAll(c) // the peer port may reset the connection
		return string(reply)
	}
	plain, err := net.Dial("tcp", p.Addresses[p.Primary().ID])
	must(t, err)
	if reply := ask(plain, "PING"); strings.Contains(reply, "PONG") {
		t.Errorf("the peer port answers %q without the secret", reply)
	}
	// WAIT would count any other replica as a member.
	for command, want := range map[string]string{"PING": "+PONG", "CONFIG GET bind": "127.0.0.1", "PSYNC ? -1": "-NOPERM"} {
		eventually(t, func() error {
			secured, err := p.Cluster().DialPrimary(limited(t))
			if err != nil {
				return err
			}
			if reply := ask(secured, command); !strings.Contains(reply, want) {
				return fmt.Errorf("%s gets %q, want %q", command, reply, want)
			}
			return nil
		})
	}
}
