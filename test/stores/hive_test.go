package stores

import (
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/beltran/gohive"
	hms "github.com/beltran/gohive/hive_metastore"

	"github.com/korvet-io/korvet/internal/iceberg/extcatalog"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// startMetastore starts hive/Metastore.java, and returns its URI.
func startMetastore(t *testing.T) string {
	if testing.Short() {
		t.Skip("needs Hive")
	}

	home := harness.Store(t, "hive")
	source, err := filepath.Abs("hive/Metastore.java")
	must(t, err)

	server := &miniCluster{dir: t.TempDir()}
	server.start(t, exec.Command("java", "-Xmx768m", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir="+server.dir,
		"-cp", fmt.Sprintf("%s/conf:%[1]s/lib/*:%[1]s/*", home), "--source", "25", source,
		home+"/scripts/metastore/upgrade/derby/hive-schema-3.1.0.derby.sql"))
	return server.answer(t)
}

func connectToMetastore(t *testing.T, uri string) *hms.ThriftHiveMetastoreClient {
	u, err := url.Parse(uri)
	must(t, err)
	port, err := strconv.Atoi(u.Port())
	must(t, err)

	conn, err := gohive.ConnectToMetastore(u.Hostname(), port, "NOSASL", gohive.NewMetastoreConnectConfiguration())
	must(t, err)
	t.Cleanup(conn.Close)
	return conn.Client
}

func TestHiveTakesTablesBeyondItsLimits(t *testing.T) {
	tabletest.CheckAwkwardTables(t, extcatalog.Settings{Type: "hive", URI: startMetastore(t)})
}

func TestHiveTablesAreCopiedAfterTheirRecordsChange(t *testing.T) {
	uri := startMetastore(t)
	b := harness.Start(t, harness.Options{Own: true, Args: []string{
		"--korvet.storage.remote.path=file://" + t.TempDir(), "--korvet.storage.worker.tick-interval=1s",
		"--korvet.storage.remote.catalog.type=hive", "--korvet.storage.remote.catalog.uri=" + uri,
	}})

	topics := []string{"raw", "json", "auto"}
	for _, topic := range topics {
		harness.Command(t, "topics", "create", topic, "--table", topic, "-b", b.Addr,
			"-c", "remote.storage.iceberg.target.lag.ms=1000")
	}

	rows := 0
	copyRecord := func(record string) {
		rows++
		for _, topic := range topics {
			produceLine(t, b, topic, record)
		}
		for _, topic := range topics {
			redistest.Eventually(t, fmt.Sprintf("row %d of %s", rows, topic), func() bool {
				_, body := b.Get("/iceberg/v1/namespaces/korvet/tables/" + topic)
				return strings.Contains(body, fmt.Sprintf(`"total-records":"%d"`, rows))
			})
		}
	}

	copyRecord(`{"id": 1, "to": {"city": "Rome"}, "price": 2}`)

	// korvet would not write this value, but must keep it.
	admin := connectToMetastore(t, uri)
	listing, err := admin.GetTable(t.Context(), "korvet", "raw")
	must(t, err)
	listing.Parameters["team"] = "Zürich"
	must(t, admin.AlterTable(t.Context(), "korvet", "raw", listing))

	copyRecord(`{"id": 2, "to": {"city": "Oslo", "zip": 150}, "price": 2.5}`)

	var wide strings.Builder
	for i := range 300 {
		fmt.Fprintf(&wide, `, "field_%d": {"größe": %[1]d, "a,b:<c>": "", "tags": []}`, i)
	}
	copyRecord(`{"id": "three", "ID": 3, "a\nb": 3` + wide.String() + `}`)

	listing, err = admin.GetTable(t.Context(), "korvet", "raw")
	must(t, err)
	if got := listing.Parameters["team"]; got != "Zürich" {
		t.Errorf("the administrator's parameter is %q", got)
	}

	listing, err = admin.GetTable(t.Context(), "korvet", "auto")
	must(t, err)
	expectText(t, fmt.Sprint(listing.Sd.Cols), "Name:to Type:struct<city:string,zip:bigint>")
}

func produceLine(t *testing.T, b *harness.Broker, topic, line string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), harness.Binary(t), "produce", topic, "-b", b.Addr)
	cmd.Stdin = strings.NewReader(line + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("produce to %s: %v\n%s", topic, err, out)
	}
}
