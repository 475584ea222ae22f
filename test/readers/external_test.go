package readers_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/extcatalog"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/test/harness"
)

// externalCatalog is an external Iceberg catalog, in a process that the test can stop.
type externalCatalog struct {
	t       *testing.T
	kind    string // of korvet.storage.remote.catalog.type
	uri     string
	address string
	command func() *exec.Cmd
	running *exec.Cmd
	log     string // file
	place
}

// place is where tables are.
type place struct {
	path string // of the tier
	args []string
	s3   objstore.S3
}

func port(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
}

// restCatalog is Apache Iceberg's REST server, backed by a SQLite file. Its variables are properties: _ is a dot, __ a
// hyphen.
func restCatalog(t *testing.T, at place) *externalCatalog {
	home, dir, p := install(t, "rest"), t.TempDir(), port(t)
	return &externalCatalog{t: t, kind: "rest", uri: "http://127.0.0.1:" + p, address: "127.0.0.1:" + p, log: filepath.Join(dir, "log"), place: at, command: func() *exec.Cmd {
		c := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
			"-cp", filepath.Join(home, "rest", "*"), "org.apache.iceberg.rest.RESTCatalogServer")
		c.Env = append(os.Environ(), "CATALOG_URI=jdbc:sqlite:file:"+dir+"/catalog.db", "CATALOG_WAREHOUSE="+at.path, "CATALOG_JDBC_USER=u", "CATALOG_JDBC_PASSWORD=p", "CATALOG_CLIENTS=1", "CATALOG_REST_PORT="+p) // SQLite rejects a second concurrent writer
		if at.s3.Endpoint != "" {
			c.Env = append(c.Env, "CATALOG_IO__IMPL=org.apache.iceberg.aws.s3.S3FileIO", "CATALOG_S3_ENDPOINT="+at.s3.Endpoint, "CATALOG_S3_PATH__STYLE__ACCESS=true",
				"CATALOG_S3_ACCESS__KEY__ID="+at.s3.AccessKeyID, "CATALOG_S3_SECRET__ACCESS__KEY="+at.s3.SecretAccessKey, "CATALOG_CLIENT_REGION="+at.s3.Region)
		}
		return c
	}}
}

// up starts the catalog and waits until it takes connections.
func (f *externalCatalog) up() {
	f.t.Helper()
	log, err := os.OpenFile(f.log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		f.t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	c := f.command()
	c.Stdout, c.Stderr, c.SysProcAttr = log, log, harness.EndWithParent()
	if err := c.Start(); err != nil {
		f.t.Fatal(err)
	}
	f.running = c
	eventually(f.t, func() error {
		conn, err := net.Dial("tcp", f.address)
		if err == nil {
			err = conn.Close()
		}
		return err
	})
}

// down kills the catalog.
func (f *externalCatalog) down() {
	if f.running != nil {
		_ = f.running.Process.Kill()
		_ = f.running.Wait()
		f.running = nil
	}
}

// objects is the store of the tables.
func (f *externalCatalog) objects() objstore.Store {
	f.t.Helper()
	objects, err := objstore.Open(f.t.Context(), f.path, f.s3)
	if err != nil {
		f.t.Fatal(err)
	}
	return objects
}

// table opens the topic's table through the catalog, independently of the broker, with a clock that runs skew ahead.
func (f *externalCatalog) table(location string, skew *time.Duration) *tables.Table {
	f.t.Helper()
	objects := f.objects()
	c, err := extcatalog.Open(extcatalog.Settings{Type: f.kind, URI: f.uri}, objects)
	if err != nil {
		f.t.Fatal(err)
	}
	now := func() time.Time { return time.Now().Add(*skew) }
	return tables.Open(&chain.Chain{Store: objects, Hint: chain.NoHint{}, Location: location, Now: now, Catalog: c.Table("korvet", table)})
}

func TestTablesInARESTCatalog(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Iceberg's REST server")
	}
	t.Run("file", func(t *testing.T) {
		f := restCatalog(t, place{path: "file://" + t.TempDir()})
		f.serves(t, "duckdb", engineSettings{URI: f.uri})
	})
	t.Run("s3", func(t *testing.T) {
		server := storetest.Start(t)
		f := restCatalog(t, place{path: server.Location() + "/tier", args: onStore(server), s3: server.Options("")})
		f.serves(t, "duckdb", engineSettings{URI: f.uri, S3: &keys{Endpoint: server.Endpoint, ID: storetest.WriterKeyID, Secret: storetest.WriterSecret}})
	})
}

// serves tests a table's whole life cycle in the catalog: copying, reads by consumers and an engine, a concurrent
// writer, a catalog outage, a column prefix, cleanup, recovery after losing Redis, and deletion.
func (f *externalCatalog) serves(t *testing.T, engine string, s engineSettings) {
	f.up()
	t.Cleanup(f.down)
	t.Cleanup(func() {
		if output, err := os.ReadFile(f.log); t.Failed() && err == nil {
			t.Logf("catalog output: %s", output[max(0, len(output)-4000):])
		}
	})
	w := newWorld(t, f.path, "", append(f.args, "--korvet.storage.remote.catalog.type="+f.kind, "--korvet.storage.remote.catalog.uri="+f.uri, "--korvet.storage.remote.catalog.request-timeout=20s")...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.broker.Logs())
		}
	})
	w.produce(w.maker.make(600))
	location := w.awaitCopied().location
	skew := time.Duration(0)
	tb := f.table(location, &skew)
	f.withConcurrentWriter(t, w, tb)
	f.outage(t, w)
	s.Home = install(t, "engines")
	e := newEngine(t, engine, s)
	if d := e.do(t, "read", map[string]any{"table": table, "snapshot": nil}).differs(w.below(w.ends())); d != "" {
		t.Errorf("%s: %s", engine, d)
	}
	f.lacksLiveTables(t, w, s)
	w.setPrefix(topic, "k_")
	w.awaitConsumed(t)
	f.cleaned(t, w, tb, &skew)
	f.recovered(t, w)
	w.awaitCopied()
	if got := e.do(t, "select", object{"table": table, "columns": []string{"k_offset"}}).Selected; len(got) != len(w.produced) {
		t.Errorf("with a prefix, %s read %d of %d rows", engine, len(got), len(w.produced))
	}
	if _, err := w.admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		if _, err := f.table(location, &skew).State(t.Context()); err == nil || !strings.Contains(err.Error(), chain.ErrNoTable.Error()) {
			return fmt.Errorf("the catalog has the table: %v", err)
		}
		left, err := f.objects().Folders(t.Context(), f.path+"/korvet/")
		shared := []string{recoveryfile.Folder, recoveryfile.LabelFolder, manifest.LiveMarkers}
		left = slices.DeleteFunc(left, func(name string) bool { return slices.Contains(shared, name) })
		if err != nil || len(left) > 0 {
			return fmt.Errorf("%v are left, %v", left, err)
		}
		if _, err := f.objects().Size(t.Context(), manifest.LiveMarker(location)); !errors.Is(err,
			objstore.ErrNotFound) {
			return fmt.Errorf("the marker of the live table is left: %v", err)
		}
		return nil
	})
}

// lacksLiveTables checks that the broker's catalog has the live table, and the external one only the ordinary table.
func (f *externalCatalog) lacksLiveTables(t *testing.T, w *world, external engineSettings) {
	t.Helper()
	read := object{"table": "korvet_live." + table, "snapshot": nil}
	w.produce(w.maker.make(100))

	own := external
	own.URI = w.uri()
	if d := newEngine(t, "duckdb", own).do(t, "read", read).differs(summarize(w.produced)); d != "" {
		t.Errorf("the live table: %s", d)
	}

	_, err := newEngine(t, "duckdb", external).try("read", read)
	if err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("reading a live table from the external catalog returned %v", err)
	}
	w.awaitCopied()
}

// withConcurrentWriter makes another writer commit to the table while records are copied.
func (f *externalCatalog) withConcurrentWriter(t *testing.T, w *world, tb *tables.Table) {
	t.Helper()
	stop, done := make(chan struct{}), make(chan int)
	go func() {
		taken := 0
		for {
			select {
			case <-stop:
				done <- taken
				return
			default:
			}
			s, err := tb.State(t.Context())
			if err == nil {
				_, err = tb.SetProperties(t.Context(), s, map[string]string{"beside": strconv.Itoa(taken)})
			}
			if err == nil {
				taken++
			}
			<-time.After(50 * time.Millisecond)
		}
	}()
	for range 3 {
		w.produce(w.maker.make(100))
		w.awaitCopied()
	}
	close(stop)
	if taken := <-done; taken == 0 {
		t.Error("the other writer committed nothing")
	}
}

// outage stops the catalog for a while.
func (f *externalCatalog) outage(t *testing.T, w *world) {
	t.Helper()
	f.down()
	w.produce(w.maker.make(300))
	eventually(t, func() error {
		for _, operation := range []string{"table", "commit"} {
			if _, text := w.broker.Get("/metrics"); !strings.Contains(text, `korvet_storage_archive_failures_total{operation="`+operation+`"} 0`+"\n") {
				return nil
			}
		}
		return fmt.Errorf("no metric reports that copying fails")
	})
	f.up()
	w.awaitCopied()
}

// cleaned runs table cleanup a week in the future, and checks that records deleted by retention are removed.
func (f *externalCatalog) cleaned(t *testing.T, w *world, tb *tables.Table, skew *time.Duration) {
	t.Helper()
	s, err := tb.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	files, err := tb.Files(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	start := files.Data[0][0].Last + 1
	w.trim(t, start)
	w.remove(0, 0, start)
	eventually(t, func() (err error) {
		if s, err = tb.State(t.Context()); err == nil {
			files, err = tb.Files(t.Context(), s)
		}
		if err == nil && files.Data[0][0].First < start {
			err = fmt.Errorf("the table still has trimmed rows")
		}
		return err
	})
	eventually(t, func() error { // the broker commits, too

		if s, err = tb.State(t.Context()); err == nil {
			_, _, err = cleanup.Expire(t.Context(), tb, s, s.Fence, cleanup.Rules{MinCount: 1, MaxCount: 1})
		}
		return err
	})
	versions := 0
	if long() {
		versions = 110 // the newest hundred stay
	}
	for i := range versions {
		eventually(t, func() error {
			if s, err = tb.State(t.Context()); err == nil {
				_, err = tb.SetProperties(t.Context(), s, map[string]string{"n": strconv.Itoa(i)})
			}
			return err
		})
	}
	left := s.Location() + "/data/left.parquet"
	if err := f.objects().Put(t.Context(), left, strings.NewReader("left")); err != nil {
		t.Fatal(err)
	}
	*skew = 7 * 24 * time.Hour
	if r, err := cleanup.Reclaim(t.Context(), tb, s.Fence); err != nil || long() && (r.Files == 0 || r.Versions == 0) {
		t.Errorf("reclaimed %+v, %v", r, err)
	}
	if r, err := cleanup.Sweep(t.Context(), tb, s.Fence, 72*time.Hour); err != nil || r.Orphans == 0 {
		t.Errorf("swept %+v, %v", r, err)
	}
	*skew = 0
	if _, err := f.objects().Size(t.Context(), left); !errors.Is(err, objstore.ErrNotFound) {
		t.Errorf("an unreferenced file: %v", err)
	}
	w.awaitConsumed(t)
	harness.Command(t, append([]string{"tables", "verify", topic, "--redis-uri", "redis://" + w.broker.RedisAddr}, w.args...)...)
	for _, command := range []string{"list", "describe " + topic} {
		if output := harness.Command(t, append(append([]string{"tables"}, strings.Fields(command)...), append(w.args, "--redis-uri", "redis://"+w.broker.RedisAddr)...)...); !strings.Contains(output, table) {
			t.Errorf("tables %s says %s", command, output)
		}
	}
}

// recovered checks recovery after losing Redis.
func (f *externalCatalog) recovered(t *testing.T, w *world) {
	t.Helper()
	w.produce(w.maker.make(100))
	w.awaitCopied()
	w.awaitConsumed(t)
	w.broker.Stop()
	w.broker.Redis.Do("FLUSHALL")
	args := append([]string{"recover", "--redis-uri", "redis://" + w.broker.RedisAddr}, w.args...)
	harness.Command(t, args...)
	w.broker.Restart()
	w.awaitConsumed(t)
	w.produce(w.maker.make(100))
	w.awaitCopied()
	w.awaitConsumed(t)
}

// trim raises the log start of partition 0.
func (w *world) trim(t *testing.T, start int64) {
	t.Helper()
	response, err := w.admin.DeleteRecords(t.Context(), kadm.Offsets{topic: {0: kadm.Offset{Topic: topic, At: start}}})
	if err == nil {
		err = response.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
}
