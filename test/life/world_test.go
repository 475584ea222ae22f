package life

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
	"github.com/korvet-io/korvet/test/harness"
)

// quick makes the brokers do in seconds what they otherwise do in minutes or days.
var quick = []string{
	"--korvet.storage.worker.tick-interval=500ms",
	"--korvet.storage.worker.session-timeout=4s",
	"--korvet.storage.remote.metadata-max-age=1s",
	"--korvet.storage.remote.iceberg.snapshot-max-age=1h", // too short for checkpoints, which would keep files
	"--korvet.storage.remote.iceberg.snapshot-max-count=8",
	"--korvet.storage.remote.iceberg.snapshot-min-count=3",
	"--korvet.storage.shared.flush-interval=10ms",
	"--korvet.storage.shared.epoch=2s",
	"--korvet.storage.shared.collection-grace=10s",
	"--korvet.storage.local.compression.dictionary.sample-records=100",
	"--korvet.broker.auto-create-topics-enable=false",
}

// upkeepSpeed turns the ten minutes between merges into one second, and the hour before the first cleanup into six.
const upkeepSpeed = 600

// world is an installation, its clients and its model.
type world struct {
	t        *testing.T
	dir      string
	peers    *harness.Peers // nil on one machine
	machines []*harness.Machine
	contact  *harness.Machine // where commands run and tables are loaded
	store    string           // the remote tier's directory
	duckDB   []string         // variables for korvet sql

	client  *kgo.Client
	admin   *kadm.Client
	http    *http.Client
	traffic *traffic

	model  model
	backup model // what the newest backup holds; nil if there is none
	names  int   // makes the names of customers and directories unique
	// restored is set until the first backup after a restore, which must take over the location.
	restored bool
	lastKill time.Time
}

func newWorld(t *testing.T, seed uint64, machines int, duckDB []string) *world {
	t.Setenv(upkeep.SpeedVariable, strconv.Itoa(upkeepSpeed))
	w := &world{t: t, dir: t.TempDir(), duckDB: duckDB, model: model{}}
	w.http = &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	w.store = w.newDirectory("store")

	w.prepareMachines(machines)
	t.Cleanup(w.keepFailure)
	w.startAll()

	r := rand.New(rand.NewPCG(seed, 0))
	w.contact = pick(r, w.machines...)
	w.traffic = &traffic{seeds: w.addresses(), random: rand.New(rand.NewPCG(seed, 2))}
	w.restartClients()
	t.Cleanup(func() {
		w.traffic.close()
		w.client.Close()
	})

	for _, name := range allTopics {
		w.create(name, r)
		w.giveColumns(w.model[name])
	}
	return w
}

// prepareMachines configures the machines as the packages do: with a child Redis, and a store beside its directory.
func (w *world) prepareMachines(count int) {
	args := append(slices.Clone(quick), storeSetting(w.store), "--korvet.sql.duckdb-dir="+harness.InstalledDuckDB(w.t))
	if count == 1 {
		m := &harness.Machine{DataDir: w.newDirectory("data")}
		w.t.Cleanup(m.KillRedis)
		m.Broker = harness.Prepare(w.t, harness.Options{DataDir: m.DataDir, Args: args})
		w.machines = []*harness.Machine{m}
		return
	}

	w.peers = harness.NewPeers(w.t, count)
	for id := range count {
		w.peers.Machines[id] = w.peers.NewMachine(id, w.newDirectory("data"), args...)
	}
	w.machines = w.peers.Machines
}

func storeSetting(dir string) string { return "--korvet.storage.remote.path=file://" + dir }

func (w *world) newName(kind string) string {
	w.names++
	return fmt.Sprintf("%s-%04d", kind, w.names)
}

func (w *world) newDirectory(kind string) string {
	dir := filepath.Join(w.dir, w.newName(kind))
	must(w.t, os.Mkdir(dir, 0o700))
	return dir
}

func (w *world) addresses() (list []string) {
	for _, m := range w.machines {
		list = append(list, m.Addr)
	}
	return list
}

// restartClients replaces all clients. The traffic must be paused.
func (w *world) restartClients() {
	w.reconnect()
	must(w.t, w.traffic.restartProducers(w.t.Context()))
}

// reconnect replaces the client that reads the logs. franz-go tries a request for metadata only a few times, which its
// connections to restarted brokers can use up.
func (w *world) reconnect() {
	if w.client != nil {
		w.client.Close()
	}

	var err error
	w.client, err = newClient(w.addresses())
	must(w.t, err)
	w.admin = kadm.NewClient(w.client)
	w.admin.SetTimeoutMillis(int32(patience.Milliseconds()))
}

// settings returns the flags with which commands find the installation. They name every port, so that no command
// falls back to a default one.
func (w *world) settings() []string {
	port := func(address string) string {
		_, port, _ := net.SplitHostPort(address) // the harness has built the address
		return port
	}

	m := w.contact
	own := []string{
		"--korvet.broker.port=" + port(m.Addr), "--korvet.http.port=" + port(m.HTTPAddr), "--korvet.redis.port=" + port(m.RedisAddr),
		"--korvet.redis.child=true", "--korvet.redis.data-dir=" + m.DataDir, storeSetting(w.store),
	}
	if w.peers != nil {
		own = append(own, "--korvet.broker.id="+strconv.Itoa(m.ID))
		own = append(own, w.peers.Settings...)
	}
	return slices.Concat(quick, own)
}

func (w *world) command(ctx context.Context, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, harness.Binary(w.t), args...)
	command.Dir = w.dir
	return command
}

// run runs a korvet command, and returns all of its output.
func (w *world) run(env []string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*patience)
	defer cancel()

	command := w.command(ctx, args...)
	command.Env = append(os.Environ(), env...)
	out, err := command.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("korvet %s %s: %w\n%s", args[0], args[1], err, out)
	}
	return string(out), nil
}

// operate runs a command that takes the broker's settings.
func (w *world) operate(args ...string) {
	w.t.Helper()
	w.t.Log("    korvet", strings.Join(args, " "))
	_, err := w.run(nil, slices.Concat(args, w.settings())...)
	must(w.t, err)
}

// topics runs a subcommand of korvet topics.
func (w *world) topics(args ...string) {
	w.t.Helper()
	w.t.Log("    korvet topics", strings.Join(args, " "))
	_, err := w.run(nil, slices.Concat([]string{"topics"}, args, []string{"-b", w.contact.Addr, "--timeout", patience.String()})...)
	must(w.t, err)
}

// keepFailure copies a failed installation to the directory that KORVET_TEST_LIFE_KEEP names.
func (w *world) keepFailure() {
	parent := os.Getenv("KORVET_TEST_LIFE_KEEP")
	if parent == "" || !w.t.Failed() {
		return
	}

	dir := filepath.Join(parent, strings.ReplaceAll(w.t.Name(), "/", "-"))
	must(w.t, os.RemoveAll(dir))
	must(w.t, os.MkdirAll(dir, 0o700))
	for _, m := range w.machines {
		m.Crash()
		must(w.t, os.WriteFile(filepath.Join(dir, fmt.Sprint("broker-", m.ID, ".log")), []byte(m.Logs()), 0o600))
	}
	must(w.t, os.Rename(w.dir, filepath.Join(dir, "files")))
}
