package replicated

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/health/clusterinfo"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// operator runs commands with some settings.
type operator struct {
	t        *testing.T
	settings []string
}

// onMachine returns an operator who gives a machine's ports and data directory, and further settings.
func onMachine(t *testing.T, m *harness.Machine, more ...string) operator {
	port := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	own := []string{
		"--korvet.broker.host=127.0.0.1", "--korvet.broker.port=" + port(m.Addr), "--korvet.http.port=" + port(m.HTTPAddr),
		"--korvet.redis.child=true", "--korvet.redis.port=" + port(m.RedisAddr), "--korvet.redis.data-dir=" + m.DataDir,
	}
	return operator{t, slices.Concat(own, more)}
}

// with returns an operator who also gives further settings, which override the others.
func (o operator) with(more ...string) operator {
	return operator{o.t, slices.Concat(o.settings, more)}
}

func (o operator) command(line string) *exec.Cmd {
	cmd := exec.Command(harness.Binary(o.t), slices.Concat(strings.Fields(line), o.settings)...)
	cmd.SysProcAttr = harness.EndWithParent()
	return cmd
}

// try runs a command, and compares its exit code and output, in which each run of white space counts as one space.
func (o operator) try(line string, code int, texts ...string) (string, error) {
	cmd := o.command(line)
	cmd.Stdin = strings.NewReader("a long password\n")
	raw, err := cmd.CombinedOutput()
	out := strings.Join(strings.Fields(string(raw)), " ")
	if got := cmd.ProcessState.ExitCode(); got != code {
		return out, fmt.Errorf("korvet %s exits with %d (%v), want %d:\n%s", line, got, err, code, raw)
	}
	if err := contains(out, texts...); err != nil {
		return out, fmt.Errorf("korvet %s: %w", line, err)
	}
	return out, nil
}

func (o operator) expect(line string, code int, texts ...string) string {
	o.t.Helper()
	out, err := o.try(line, code, texts...)
	if err != nil {
		o.t.Error(err)
	}
	return out
}

// await repeats a command until it gives the result.
func (o operator) await(line string, code int, texts ...string) (out string) {
	o.t.Helper()
	eventually(o.t, func() (err error) {
		out, err = o.try(line, code, texts...)
		return err
	})
	return out
}

func contains(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is missing from:\n%s", part, text)
		}
	}
	return nil
}

// requireFittingAdvice fails on advice that is meant for a Redis which the user runs.
func requireFittingAdvice(t *testing.T, out string) {
	t.Helper()
	for _, wrong := range []string{"recount-replicas", "redis.conf", "CONFIG SET", "its own user", "korvet.redis.*", "6379"} {
		if strings.Contains(out, " "+wrong) || strings.Contains(out, ":"+wrong) {
			t.Errorf("the output mentions %s:\n%s", wrong, out)
		}
	}
}

func awaitPage(t *testing.T, m *harness.Machine, path string, texts ...string) {
	t.Helper()
	eventually(t, func() error {
		_, body := m.Get(path)
		return contains(body, texts...)
	})
}

// startProxy runs `korvet redis proxy` until the test ends, and returns its address.
func startProxy(t *testing.T, o operator) string {
	address := "127.0.0.1:" + strconv.Itoa(redistest.FreePort(t))
	cmd := o.command("redis proxy --listen " + address)
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
			t.Errorf("stop the proxy: %v", err)
		}
	})
	return address
}

// readNatively requires that a new connection to a proxy finds records with a reader's URI, and none without a login.
func readNatively(t *testing.T, address, reader string) error {
	login, err := redisconn.ParseURI(reader)
	must(t, err)
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	session := redisconn.NewSession(conn, conn)
	defer session.Close()

	count := []string{"XLEN", "korvet:storage:local:events:0"}
	replies, err := session.Call(t.Context(), waitLimit, count)
	if err != nil {
		return err
	}
	if err := contains(replies[0].Str, "NOAUTH"); err != nil {
		return err
	}

	replies, err = session.Call(t.Context(), waitLimit, []string{"AUTH", login.Username, login.Password}, count, []string{"HELLO", "2"})
	if err != nil {
		return err
	}
	if replies[1].Int == 0 {
		return fmt.Errorf("the reader finds no records: %v", replies)
	}
	return contains(fmt.Sprint(replies[2].Elems), "master")
}

func TestAnOperatorFollowsAnOutageAndEndsIt(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	run := startTraffic(t, p.Seeds(), "events").finish()
	status := p.AwaitHealthy()
	first, second, survivor := p.Machines[status.Primary], p.Machines[(status.Primary+1)%3], p.Machines[(status.Primary+2)%3]
	address := func(m *harness.Machine) string { return p.Addresses[m.ID] }
	role := func(m *harness.Machine, role string) string {
		return fmt.Sprintf("korvet_peers_member_role{member=%q,role=%q} 1", address(m), role)
	}
	o := onMachine(t, survivor)
	elsewhere := o.with(p.Settings...).with("--korvet.redis.data-dir=" + t.TempDir())
	proxy := startProxy(t, elsewhere)
	reader := regexp.MustCompile(`redis://reader\S+`).FindString(o.expect("redis create-reader shipping", 0))

	t.Log("all machines run")
	const survives = "survives the loss of any one machine"
	o.await("cluster info", 0, address(first)+" primary", address(second)+" follower", "The election of epoch", survives)
	requireFittingAdvice(t, o.await("doctor", 0, "member: "+address(first)+" ok primary", survives, "disk: "+survivor.DataDir))
	awaitPage(t, survivor, "/metrics", "korvet_peers_primary_up 1", "korvet_peers_tolerated_failures 1",
		role(first, "primary"), role(second, "follower"), "korvet_peers_member_lag_bytes{", "korvet_peers_election{reason=")
	awaitPage(t, survivor, "/", `id="members"`, survives)
	eventually(t, func() error { return readNatively(t, proxy, reader) })
	o.expect("cluster elect", 1, "there is nothing to elect")
	o.expect("cluster elect --accept-data-loss", 1, "nothing was changed")

	t.Log("a follower has crashed")
	second.Crash()
	const atRisk = "stops if one more machine fails"
	requireFittingAdvice(t, o.await("doctor", 0, "member: "+address(second)+" warning unreachable", atRisk))
	awaitPage(t, survivor, "/", "At risk", atRisk)

	t.Log("the primary has crashed too")
	first.Crash()
	const minority = "1 of 3 members respond, and 2 must"
	elsewhere.await("cluster info", 1, address(first)+" unreachable", address(survivor)+" waiting", minority)
	requireFittingAdvice(t, o.expect("doctor", 1, minority, "1 error"))
	requireFittingAdvice(t, operator{t, []string{"-b", survivor.Addr}}.expect("doctor --timeout 3s", 1, minority))
	awaitPage(t, survivor, "/metrics", "korvet_peers_primary_up 0", "korvet_peers_tolerated_failures 0", role(first, "unreachable"))
	awaitPage(t, survivor, "/", `id="stopped"`, minority)
	must(t, contains(fmt.Sprint(readNatively(t, proxy, reader)), "the cluster has no usable primary"))
	o.expect("cluster elect --accept-data-loss", 1, "needs most of the members")

	t.Log("only an operator can elect")
	second.Launch()
	o.await("cluster elect", 1, "no member is known to have every acknowledged write", "add --accept-data-loss")
	awaitPage(t, second, "/metrics", "korvet_peers_primary_up 0", role(second, "waiting")) // it has never reached Redis
	o.await("cluster elect --accept-data-loss", 0, "acting on cluster "+p.Addresses[0], "elected "+address(survivor))
	first.Launch()
	status = p.AwaitHealthy()
	recheck(t, p.Seeds(), "events", run)
	eventually(t, func() error { return readNatively(t, proxy, reader) })
	eventually(t, func() error {
		return contains(first.Logs()+second.Logs()+survivor.Logs(), `"korvet cluster elect" action=elect object_type=cluster outcome=ok`)
	})

	t.Log("the possible loss is reported until it is acknowledged")
	loss := fmt.Sprintf("in the election of epoch %d", status.LossEpoch)
	o.await("doctor", 1, loss, "korvet cluster acknowledge-losses", "1 error")
	awaitPage(t, first, "/", "Acknowledged writes may be lost", loss)
	awaitPage(t, first, "/metrics", fmt.Sprint("korvet_peers_loss_epoch ", status.LossEpoch))
	o.await("cluster acknowledge-losses", 0, loss, "acknowledged 1 report")
	first.Restart()
	p.AwaitHealthy()
	o.await("doctor", 0)
	var info clusterinfo.Info
	must(t, json.Unmarshal([]byte(o.await("cluster info --json", 0)), &info))
	if d := info.Durability; len(d.Losses) > 0 || d.Peers.LossEpoch != status.LossEpoch || len(d.Peers.Members) != 3 {
		t.Errorf("after the acknowledgement: %+v with %+v", d, d.Peers)
	}
}

func TestCommandsWorkOnAnyMachine(t *testing.T) {
	slow(t)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	p := harness.NewPeers(t, 3)
	for id, limit := range []string{"1GiB", "1GiB", "256MiB"} {
		p.Machines[id] = p.NewMachine(id, t.TempDir(), tier, "--korvet.redis.child-maxmemory="+limit)
		p.Machines[id].Launch()
	}
	follower := p.Machines[(p.AwaitHealthy().Primary+1)%3]
	harness.Command(t, "topics", "create", "events", "-b", follower.Addr, "--partitions", "1",
		"--config", "remote.storage.enable=true", "--config", "remote.storage.iceberg.target.lag.ms=5000")
	produce := exec.Command(harness.Binary(t), "produce", "events", "-b", follower.Addr)
	produce.Stdin = strings.NewReader("one\ntwo\nthree\n")
	must(t, produce.Run())

	withDirectory := onMachine(t, follower, tier)
	withSettings := withDirectory.with(p.Settings...)
	elsewhere := withSettings.with("--korvet.redis.data-dir=" + t.TempDir())
	for _, o := range []operator{withDirectory, withSettings, elsewhere} {
		o.await("users create ann --password-stdin", 0)
		o.await("users list", 0, "ann")
		o.await("users delete ann", 0, "acting on cluster "+p.Addresses[0])
		o.await("tables list", 0, "events")
		o.await("tables describe events", 0)
		o.await("topics stats events -b "+follower.Addr, 0)
		o.await("upgrade", 0)
		o.await("recover --dry-run", 1, "broker 0 runs on")
		o.expect("redis recount-replicas", 1, "the machines in korvet.peers")
		requireFittingAdvice(t, o.await("redis check", 0, "2 connected, and korvet expects 2"))
		requireFittingAdvice(t, o.await("doctor", 0, "maxmemory differs", p.Addresses[2]+" has 256 MiB"))
	}

	asking := operator{t, []string{"-b", follower.Addr}}
	asking.await("tables verify events", 0, "3 rows")
	asking.expect("tables rewrite events --no-wait", 0, "will rewrite 1 file")
	asking.expect("topics stats events --json", 0, "redis_bytes")
	asking.expect("upgrade", 0, "is already")
	requireFittingAdvice(t, asking.await("doctor", 0, "maxmemory differs", "disk: "+follower.DataDir))

	otherSecret := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(otherSecret, []byte("7c1e5b09a4d83f62e0b7915dc48a36f2"), 0o600))
	stranger := elsewhere.with("--korvet.peer-secret-file=" + otherSecret)
	for _, line := range []string{"cluster info", "doctor", "redis proxy --listen 127.0.0.1:0", "users list"} {
		stranger.expect(line, 1, "the peer secrets differ")
	}

	t.Log("all disks are lost")
	withDirectory.await("tables verify events", 0, "3 rows")
	for _, m := range p.Machines {
		m.Stop()
		m.LoseDisk()
	}
	requireFittingAdvice(t, withSettings.expect("doctor", 1, "start the machines in korvet.peers", "1 error"))
	for _, m := range p.Machines {
		m.Launch()
	}
	for _, m := range p.Machines {
		awaitRefusal(t, m, "run korvet recover")
	}
	withDirectory.await("doctor", 1, "Redis has lost data")
	withDirectory.await("recover", 0, "events")
	p.AwaitHealthy()
	got := harness.Command(t, "consume", "events", "-b", follower.Addr, "--from-beginning", "--num", "3")
	if got != "one\ntwo\nthree\n" {
		t.Errorf("after the recovery the topic has %q", got)
	}
}

// A recovery writes to the members' Redis servers, so a member that exited would interrupt it.
func TestAMemberWaitsForARecoveryThatIsUnderWay(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	follower := p.Machines[(p.AwaitHealthy().Primary+1)%3]
	follower.Stop()

	_, err := onPrimary(t, p, "HSET", "korvet:meta", "recovering", "1")
	must(t, err)
	follower.Launch()
	awaitRefusal(t, follower, "a recovery of this Redis is unfinished")

	_, err = onPrimary(t, p, "HDEL", "korvet:meta", "recovering")
	must(t, err)
	p.AwaitHealthy()
}
