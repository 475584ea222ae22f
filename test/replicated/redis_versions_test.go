package replicated

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/test/harness"
)

// server is a Redis or Valkey program.
type server struct {
	path string
	name string // as korvet prints it
}

// withServerPairs runs a test for each pair in KORVET_TEST_REDIS_UPGRADES, a list of OLDER:NEWER paths. The older server
// of a pair cannot load the newer one's snapshots.
func withServerPairs(t *testing.T, test func(t *testing.T, older, newer server)) {
	slow(t)
	pairs := strings.Fields(os.Getenv("KORVET_TEST_REDIS_UPGRADES"))
	if len(pairs) == 0 {
		t.Skip("runs in scripts/test.sh newer-redis")
	}

	identify := func(path string) server {
		out, err := exec.Command(path, "--version").Output()
		must(t, err)
		return server{path, regexp.MustCompile(`(?s)server v=(\S+).*`).ReplaceAllString(string(out), "$1")}
	}
	for _, pair := range pairs {
		olderPath, newerPath, _ := strings.Cut(pair, ":")
		older, newer := identify(olderPath), identify(newerPath)
		t.Run(older.name+" to "+newer.name, func(t *testing.T) { test(t, older, newer) })
	}
}

// startOn starts three members with one server.
func startOn(t *testing.T, s server) *harness.Peers {
	p := harness.NewPeers(t, 3)
	for id := range p.Machines {
		p.Machines[id] = p.NewMachine(id, t.TempDir())
		p.Machines[id].InstallRedis(s.path)
		p.Machines[id].Launch()
	}
	p.AwaitHealthy()
	return p
}

func restartOn(m *harness.Machine, s server) {
	m.InstallRedis(s.path)
	m.Restart()
}

func TestRedisUpgradeKeepsTheOldestServerAsThePrimary(t *testing.T) {
	withServerPairs(t, func(t *testing.T, older, newer server) {
		p := startOn(t, older)
		tr := startTraffic(t, p.Seeds(), "events")
		last := p.Machines[2]
		for _, m := range p.Machines[:2] {
			restartOn(m, newer)
			p.AwaitHealthy()
		}

		onMachine(t, last).await("doctor", 0, older.name, "install "+newer.name)
		onMachine(t, last).expect("cluster info", 0, older.name, "install "+newer.name)
		awaitPage(t, last, "/metrics", "korvet_peers_redis_versions_conflict 1")
		must(t, contains(last.Logs(), older.name, "install "+newer.name))

		last.Restart() // A newer server must take over meanwhile.
		p.Await("the handover", func(s peers.Status) bool { return s.Primary == last.ID && s.Tolerates == 1 })
		tr.awaitProgress()

		restartOn(last, newer)
		p.Await("the warning to end", func(s peers.Status) bool { return s.VersionWarning == "" && s.Tolerates == 1 })
		requireNoLoss(t, p)
		tr.finish()
	})
}

func TestRedisUpgradeLeavesACrashedMemberItsData(t *testing.T) {
	withServerPairs(t, func(t *testing.T, older, newer server) {
		p := startOn(t, older)
		m := p.Machines[2]
		tr := startTraffic(t, p.Seeds(), "events")
		for _, other := range p.Machines[:2] {
			restartOn(other, newer)
			p.AwaitHealthy()
		}
		before := fullCopiesReceived(t, m)

		m.Crash()
		m.Launch()
		awaitRefusal(t, m, older.name+" cannot load one from the primary's "+newer.name)
		tr.awaitProgress()

		status := p.Await("a primary", func(s peers.Status) bool { return s.Problem == "" })
		copies := fullCopiesReceived(t, m) - before
		if !status.Members[m.ID].Position.HasData || copies != 1 {
			t.Errorf("after %d full copies the member is %+v", copies, status.Members[m.ID])
		}

		restartOn(m, newer)
		requireNoLoss(t, p)
		tr.finish()
	})
}

func TestRedisUpgradeIsTheCureAfterAPowerFailure(t *testing.T) {
	withServerPairs(t, func(t *testing.T, older, newer server) {
		p := startOn(t, older)
		run := startTraffic(t, p.Seeds(), "events").finish()
		for _, m := range p.Machines {
			m.Freeze()
		}
		for _, m := range p.Machines {
			m.Crash()
		}

		// Only the machine that returns with the newer server has the last writes.
		p.Machines[0].InstallRedis(newer.path)
		p.Machines[0].Launch()
		for _, m := range p.Machines[1:] {
			m.LoseLastWrites(20_000)
			m.Launch()
		}
		for _, m := range p.Machines {
			awaitRefusal(t, m, "install "+newer.name)
		}
		onMachine(t, p.Machines[0]).await("doctor", 1, older.name, "install "+newer.name)

		for _, m := range p.Machines[1:] {
			restartOn(m, newer)
		}
		p.AwaitHealthy()
		recheck(t, p.Seeds(), "events", run)
	})
}

func TestRedisUpgradeCannotBeUndoneOnASingleBroker(t *testing.T) {
	withServerPairs(t, func(t *testing.T, older, newer server) {
		m := &harness.Machine{DataDir: t.TempDir()}
		t.Cleanup(m.KillRedis)
		m.Broker = harness.Prepare(t, harness.Options{DataDir: m.DataDir})
		m.InstallRedis(newer.path)
		m.Launch()
		m.AwaitReady()
		run := startTraffic(t, []string{m.Addr}, "events").finish()
		m.Stop()

		m.InstallRedis(older.path)
		m.Launch()
		code := m.AwaitExit()
		if code == 0 || strings.Contains(m.Logs(), "damaged") {
			t.Errorf("the broker exits with %d", code)
		}
		must(t, contains(m.Logs(), older.name, "install "+newer.name))

		doctor := onMachine(t, m).command("doctor")
		doctor.Env = append(os.Environ(), "PATH="+filepath.Dir(older.path))
		out, _ := doctor.CombinedOutput() // It also fails because nothing runs.
		must(t, contains(strings.Join(strings.Fields(string(out)), " "), older.name, "install "+newer.name))

		m.InstallRedis(newer.path)
		m.Launch()
		m.AwaitReady()
		recheck(t, []string{m.Addr}, "events", run)
	})
}
