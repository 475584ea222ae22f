package readers_test

import (
	"encoding/json"
	"math/rand/v2"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/test/harness"
)

// writeAdvice is in every refusal to change a served table.
const writeAdvice = "run this statement on the machine of the broker"

// hiding returns a command that runs its arguments where a directory is empty, as on another machine.
func hiding(t testing.TB, dir string) []string {
	t.Helper()
	launcher := []string{"unshare", "-rm", "sh", "-c", `mount -t tmpfs none "$0" && exec "$@"`, dir}
	if out, err := exec.Command(launcher[0], append(launcher[1:], "true")...).CombinedOutput(); err != nil {
		harness.MissingPrerequisite(t, "this machine does not let the test hide a directory: %v: %s", err, out)
	}
	return launcher
}

// servedBy returns the settings of engines that read the tables through a broker, and cannot see dir.
func servedBy(t testing.TB, b *harness.Broker, dir string) engineSettings {
	return engineSettings{URI: b.URL("/iceberg/served"), Vended: true, Server: b.URL(""), Launcher: hiding(t, dir)}
}

func refusesServedDelete(t *testing.T, e *engine) {
	t.Helper()
	_, err := e.try("delete", object{"table": table, "partition": 0, "low": 10, "high": 1950})
	if err == nil || !strings.Contains(err.Error(), writeAdvice) {
		t.Errorf("a delete returned %v", err)
	}
}

func TestEnginesReadADirectoryThroughTheBroker(t *testing.T) {
	dir := t.TempDir()
	w := newWorld(t, "file://"+dir, "")
	local := newEngine(t, "duckdb", engineSettings{URI: w.uri(), Home: install(t, "engines")})
	w.readsServedTables(t, engines(t, servedBy(t, w.broker, dir)), local)
}

// An engine with the bucket's keys writes through /iceberg/remote.
func TestEnginesReadABucketThroughTheBroker(t *testing.T) {
	const vended = "--korvet.storage.remote.catalog.vended."
	server := storetest.Start(t)
	w := newWorld(t, server.Location()+"/tier", "", append(harness.S3Settings(server, ""), vended+"enabled=true",
		vended+"access-key-id="+storetest.WriterKeyID, vended+"secret-access-key="+storetest.WriterSecret)...)

	direct := engineSettings{URI: w.broker.URL("/iceberg/remote"), Vended: true, Home: install(t, "engines")}
	w.readsServedTables(t, engines(t, servedBy(t, w.broker, t.TempDir())), newEngine(t, "duckdb", direct))
}

// readsServedTables compares engines that read through the broker with a local one, which reaches the store itself.
func (w *world) readsServedTables(t *testing.T, all []*engine, local *engine) {
	random, latest := rand.New(rand.NewPCG(1, 2)), map[string]*kgo.Record{}
	change := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
	if err := must(w.admin.AlterTopicConfigs(t.Context(), change, topic))(t)[0].Err; err != nil {
		t.Fatal(err)
	}
	snapshots := map[int64]summary{}
	for _, records := range []int{6000, 200, 200} { // The updates are too few for a rewrite, so they leave delete files.
		w.update(random, latest, records)
		w.awaitCopiedTo(t, table, w.stableOffsets(t, topic))
		w.awaitRows(t, local)
		snapshots[must(w.loadState())(t).snapshot] = summarize(w.produced)
	}
	w.change(t, local, "delete", object{"table": table, "partition": 1, "low": 1900, "high": 1950})
	w.remove(1, 1900, 1950)

	for _, e := range all {
		if e.name == "polars" || e.name == "datafusion" { // They cannot read compacted tables anywhere.
			continue
		}
		t.Run(e.name, func(t *testing.T) {
			w.readAll(t, []*engine{e}, "")
			for snapshot, want := range snapshots {
				if d := e.do(t, "read", object{"table": table, "snapshot": snapshot}).differs(want); d != "" {
					t.Errorf("snapshot %d: %s", snapshot, d)
				}
			}
			if e.name != "clickhouse" { // It does not write.
				refusesServedDelete(t, e)
			}
		})
	}

	t.Run("live tables", func(t *testing.T) { w.readsLiveTables(t, all) })
	t.Run("a table without deletes", func(t *testing.T) {
		snapshot := must(w.loadStateOf("traffic"))(t).snapshot
		for _, e := range all {
			if !can(e, "snapshot") {
				continue
			}
			read := object{"table": "traffic", "snapshot": snapshot}
			if d := e.do(t, "read", read).differs(local.do(t, "read", read).summary); d != "" {
				t.Errorf("%s: %s", e.name, d)
			}
		}
	})
}

// runsSnippets runs the console's code for the topic Trips as it stands. Spark's would download its packages.
func runsSnippets(t *testing.T, b *harness.Broker, s *shell) {
	var page struct {
		Snippets []struct{ Engine, Code string }
	}
	_, body := b.Get("/api/v1/tables/Trips")
	if err := json.Unmarshal([]byte(body), &page); err != nil {
		t.Fatal(err)
	}
	code := map[string]string{}
	for _, snippet := range page.Snippets {
		code[snippet.Engine] = snippet.Code
	}

	python := filepath.Join(install(t, "engines"), "python", "bin", "python")
	for engine, program := range map[string]string{"DuckDB": "duckdb", "PyIceberg": python} {
		command := slices.Concat(s.launcher, []string{program, "-c", code[engine]})
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Env = s.vars
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "Aquila") {
			t.Errorf("the snippet for %s: %v: %s", engine, err, out)
		}
	}
}

func TestSQLQueriesADefaultBrokerWithoutItsFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := harness.Start(t, harness.Options{Own: true, DataDir: dir})
	local := newShell(t, b)
	s := local.without(dir)
	s.fill()
	s.expectTrips()
	s.with("HTTP_PROXY="+b.URL(""), "http_proxy="+b.URL("")).expectTrips() // The broker is no proxy.
	s.with("AWS_ENDPOINT_URL="+b.URL("/other"), "AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b").expectTrips()
	local.expectTrips("--catalog", b.URL("/iceberg/remote"))

	runsSnippets(t, b, s)

	const cached = "SELECT current_setting('enable_external_file_cache') AS c"
	if out := s.run("", "sql", "--csv", cached) + s.run(cached, "sql", "--csv"); out != "c\nfalse\nc\ntrue\n" {
		t.Errorf("the cache's setting for one query and for a script is %q", out)
	}

	// This proxy changes the host and the path, and does not say so.
	target := must(url.Parse(b.URL("")))(t)
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) {
		p.Out.URL.Path = strings.TrimPrefix(p.In.URL.Path, "/streams")
		p.SetURL(target)
	}})
	defer proxy.Close()
	s.expectTrips("--catalog", proxy.URL+"/streams")

	s.run("", "topics", "create", "cities", "--table", "json", "--config", "remote.storage.iceberg.target.lag.ms=1000")
	s.run(`{"city":"L'Aquila"}`+"\n"+`{"city":"Rome"}`, "produce", "cities")
	w := &world{t: t, broker: b}
	w.awaitCopiedTo(t, "cities", map[int32]int64{0: 2})
	join := []string{"sql", "--csv", "SELECT count(*) AS n FROM trips JOIN korvet.cities USING (city) JOIN cities c USING (city)"}
	if out := s.run("", join...); out != "n\n2\n" {
		t.Errorf("a join printed %q", out)
	}

	const remove = "DELETE FROM korvet.cities WHERE city <> 'Rome'"
	s.expectFailure(1, writeAdvice, "sql", remove)
	local.run("", "sql", remove)
	if out := s.run("", join...); out != "n\n0\n" {
		t.Errorf("after a local delete, the join printed %q", out)
	}
}
