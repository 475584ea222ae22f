package readers_test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/test/harness"
)

// The main job on the production profile: more JSON than Redis holds goes into a topic with only
// remote.storage.enable=true, a consumer reads each record once, and engines answer filtered queries.
func TestMainJob(t *testing.T) {
	home := install(t, "data")
	type shape struct{ partitions, brokers int }
	count, volume, shapes := 20_000, int64(400e6), []shape{{12, 3}}
	if long() {
		count, volume, shapes = 0, 2500e6, []shape{{1, 1}, {12, 1}, {100, 1}, {12, 3}}
	}
	var values [][]byte
	var selected []bool
	for _, f := range loadFlights(t, home, count) {
		value, err := json.Marshal(f)
		if err != nil {
			t.Fatal(err)
		}
		values, selected = append(values, value), append(selected, f["dest"] == "SFO")
	}
	for _, s := range shapes {
		t.Run(fmt.Sprintf("partitions=%d,brokers=%d", s.partitions, s.brokers), func(t *testing.T) {
			const vended = "--korvet.storage.remote.catalog.vended."
			p := harness.StartProduction(t, harness.Profile{Brokers: s.brokers, Args: []string{
				vended + "enabled=true", vended + "access-key-id=" + storetest.ReaderKeyID, vended + "secret-access-key=" + storetest.ReaderSecret,
				"--korvet.sql.duckdb-dir=" + harness.InstalledDuckDB(t),
			}})
			job := &harness.Job{Seeds: p.Seeds(), Topic: flightsTopic, Partitions: s.partitions, Value: func(i int) []byte { return values[i%len(values)] }}
			job.Create(t, "remote.storage.enable=true")
			produced, consumed := job.Produce(t, volume), job.Verify(t)
			t.Logf("%d records: produced at %.0f MB/s, longest pause %v; consumed at %.0f MB/s",
				job.Records, produced.MBPerSecond(), produced.LongestPause, consumed.MBPerSecond())
			for id, b := range p.Brokers {
				if n := b.Metric("korvet_redis_refused_writes_total"); n != 0 {
					t.Errorf("Redis refused %v writes of broker %d", n, id)
				}
			}
			flushTable(t, p.Brokers[0], job)
			settings := engineSettings{URI: "http://" + p.Brokers[0].HTTPAddr + "/iceberg", Vended: true, Home: home}
			checkFilter(t, settings, job, `{text} LIKE '%"dest":"SFO"%'`, func(i int) bool { return selected[i%len(values)] })
			checkFilter(t, settings, job, fmt.Sprintf("value = unhex('%x')", values[7]), func(i int) bool { return i%len(values) == 7 })
			checkFilter(t, settings, job, `"partition" = 0 AND "offset" >= 5000`, func(i int) bool { return i%s.partitions == 0 && i/s.partitions >= 5000 })
		})
	}
}

// flushTable lowers the target lag, to save waiting five minutes for the last records, and waits for them.
func flushTable(t *testing.T, b *harness.Broker, job *harness.Job) {
	t.Helper()
	harness.Command(t, "topics", "--bootstrap-server", b.Addr, "--alter", "--topic", job.Topic, "--config", "remote.storage.iceberg.target.lag.ms=1000")
	eventually(t, func() error {
		if _, body := b.Get("/iceberg/v1/namespaces/korvet/tables/" + job.Topic); !strings.Contains(body, fmt.Sprintf(`"total-records":"%d"`, job.Records)) {
			return fmt.Errorf("the table does not have %d records", job.Records)
		}
		return nil
	})
}

// checkFilter compares the count and the offset sum of the rows that a condition selects, in DuckDB, ClickHouse and
// the broker's query API. {text} in the condition stands for the value as text.
func checkFilter(t *testing.T, s engineSettings, job *harness.Job, condition string, selects func(record int) bool) {
	t.Helper()
	type result struct{ N, Offsets int64 }
	var want result
	for i := range job.Records {
		if selects(i) {
			want.N++
			want.Offsets += int64(i / job.Partitions)
		}
	}
	const query = `SELECT count(*) AS n, CAST(sum("offset") AS BIGINT) AS offsets FROM {table} WHERE `

	// Without a DuckDB of its own, the command sends the query to the broker.
	live := strings.NewReplacer("{table}", job.Topic, "{text}", "decode(value)").Replace(query + condition)
	onBroker := exec.CommandContext(t.Context(), harness.Binary(t), "sql", "--json", "-b", job.Seeds[0], "--catalog", s.URI, live)
	onBroker.Env = []string{"HOME=" + t.TempDir(), "KORVET_SQL_DUCKDB_DIR=" + t.TempDir()}
	commands := map[string]*exec.Cmd{"the broker": onBroker}

	settings, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	for name, dialect := range map[string]*strings.Replacer{
		"duckdb":     strings.NewReplacer("{table}", "korvet.korvet."+job.Topic, "{text}", "decode(value)"),
		"clickhouse": strings.NewReplacer("{table}", "korvet.`korvet."+job.Topic+"`", "{text}", "value"),
	} {
		sql := dialect.Replace(query + condition)
		commands[name] = exec.CommandContext(t.Context(), filepath.Join(s.Home, "python", "bin", "python"), "-B", "python/query.py", s.URI, sql, name, string(settings))
	}

	for name, cmd := range commands {
		out, err := cmd.Output()
		var got []result
		if err != nil || json.Unmarshal(out, &got) != nil || len(got) != 1 || got[0] != want {
			t.Errorf("%s: %.150s: got %s, want %+v; error %v %s", name, condition, out, want, err, errorText(err))
		}
	}
}
