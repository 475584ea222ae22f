package console

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// A table with this setting is copied only when a page or a query needs it.
const rarelyCopied = `"remote.storage.iceberg.target.lag.ms":"86400000"`

// expectLiveRows checks a table's count in the list and in korvet tables against a query's.
func expectLiveRows(b tab, a api, topic string, queried int, listed string) {
	b.t.Helper()
	a.expect(postQuery("SELECT count(*) FROM "+topic), 200, fmt.Sprintf(`[["%d"]]`, queried))
	b.visit("/tables?q=" + topic)
	b.expectTexts("#live td:nth-child(4)", listed)

	printed := strings.NewReplacer("at most ", "<=", ",", "").Replace(listed)
	list := harness.Command(b.t, "tables", "list", "-b", a.broker.Addr)
	if !regexp.MustCompile(`(?m)^` + topic + `( +\S+){4} +` + printed + ` `).MatchString(list) {
		b.t.Errorf("want %s live rows of %s:\n%s", printed, topic, list)
	}
}

func TestTablesAreListedWithTheirLiveRowsInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true, Args: withDuckDB(t)})
	b := openBrowser(t, a.broker)
	client := kafka(t, p)
	produce := func(client *kgo.Client, topic string, records int) {
		check(t, client.ProduceSync(t.Context(), numbered(topic, records, 2, time.Now())...).FirstErr())
	}
	copyNow := func(topic, rows string) {
		b.visit("/tables/" + topic)
		a.await("GET /tables/"+topic, `"rows":`+rows+`,`)
	}

	a.expect(`POST /topics {"topic":"events","partitions":2,"table":"auto","configs":{`+rarelyCopied+`}}`, 200)
	produce(client, "events", 50_000)
	expectLiveRows(b, a, "events", 50_000, "50,000")
	copyNow("events", "50000")
	produce(client, "events", 10)
	expectLiveRows(b, a, "events", 50_010, "50,010")

	var below kadm.Offsets
	below.AddOffset("events", 0, 1000, -1)
	below.AddOffset("events", 1, 25_002, -1)
	_, err := kadm.NewClient(client).DeleteRecords(t.Context(), below)
	check(t, err)
	expectLiveRows(b, a, "events", 24_008, "24,008")

	// Only the table's own page reads the records, and so knows which of them are rows.
	a.expect(`POST /topics {"topic":"latest","partitions":2,"table":"auto","configs":{"cleanup.policy":"compact",`+rarelyCopied+`}}`, 200)
	produce(client, "latest", 100)
	copyNow("latest", "100")
	produce(client, "latest", 30)
	expectLiveRows(b, a, "latest", 100, "at most 130")
	b.visit("/tables/latest")
	b.expectTexts("#live-rows dd", "100")

	a.expect(`POST /topics {"topic":"payments","partitions":2,"table":"auto","configs":{`+rarelyCopied+`}}`, 200)
	payer := kafka(t, p, kgo.TransactionalID("payer"))
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		check(t, payer.BeginTransaction())
		produce(payer, "payments", 10)
		check(t, payer.EndTransaction(t.Context(), outcome))
	}
	a.await("GET /tables?q=payments", `"live_rows":{"count":24,"at_most":true}`)
	expectLiveRows(b, a, "payments", 10, "at most 24")
	b.visit("/tables/payments")
	b.expectTexts("#live-rows dd", "10")

	b.visit("/tables?sort=-rows")
	b.expectTexts("#live td:first-child", "events latest payments")
	b.fitsAPhone("/tables", "/tables/latest")
}

func bytesBelow(t *testing.T, folders ...string) (total int64) {
	for _, folder := range folders {
		check(t, filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return nil // The folder need not exist.
			}
			if info, err := entry.Info(); err == nil {
				total += info.Size()
			}
			return nil
		}))
	}
	return total
}

func TestATablesSizeIsThatOfAllItsFilesInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	b := openBrowser(t, a.broker)
	for topic, records := range map[string]int{"few": 1, "many": 5000} {
		a.expect(`POST /topics {"topic":"`+topic+`","partitions":1,"table":"auto"}`, 200)
		check(t, kafka(t, p).ProduceSync(t.Context(), numbered(topic, records, 1, time.Now())...).FirstErr())
	}
	describe := func(flags ...string) string {
		return harness.Command(t, append([]string{"tables", "describe", "few", "-b", a.broker.Addr}, flags...)...)
	}
	var described []struct{ Location string }
	redistest.Eventually(t, "the table's location", func() bool {
		check(t, json.Unmarshal([]byte(describe("--json")), &described))
		return described[0].Location != ""
	})

	// The current snapshot names neither file, as it does not name those of older snapshots, or tombstones.
	folder := strings.TrimPrefix(described[0].Location, "file://")
	hidden := filepath.Join(filepath.Dir(folder), "_hidden", filepath.Base(folder))
	for _, dir := range []string{filepath.Join(folder, "data"), hidden} {
		check(t, os.MkdirAll(dir, 0o755))
		check(t, os.WriteFile(filepath.Join(dir, "older.parquet"), make([]byte, 5<<20), 0o644))
	}

	b.visit("/tables/few")
	a.await("GET /tables/few", `"rows":1,`)
	b.see("#size dd", "10 MiB")
	b.visit("/tables?sort=-size")
	b.see("#live tr:first-child td:nth-child(5)", "10 MiB")

	redistest.Eventually(t, "korvet tables to count every byte", func() bool {
		return strings.Contains(describe("--json"), fmt.Sprintf(`"stored_bytes": %d`, bytesBelow(t, folder, hidden)))
	})
	if got := describe(); !strings.Contains(got, "live rows: 1; size of all files: 10") {
		t.Errorf("korvet tables describe prints:\n%s", got)
	}
}
