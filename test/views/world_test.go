package views

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// user is somebody at one broker. Its methods fail the test unless they return an error.
type user struct {
	t        *testing.T
	cluster  *harness.Production
	broker   *harness.Broker
	kafka    *kgo.Client
	name     string // empty without logins
	password string
}

func start(t *testing.T, profile harness.Profile) *user {
	profile.FileTier = true
	profile.Args = append(profile.Args, "--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir="+harness.InstalledDuckDB(t))
	p := harness.StartProduction(t, profile)
	u := &user{t: t, cluster: p, broker: p.Brokers[0]}
	u.kafka = u.client()
	return u
}

func (u *user) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(u.cluster.Seeds()...), kgo.Dialer(harness.DialRetriably))...)
	check(u.t, err)
	u.t.Cleanup(client.Close)
	return client
}

func (u *user) admin() *kadm.Client { return kadm.NewClient(u.kafka) }

// at returns the user at another broker.
func (u *user) at(b *harness.Broker) *user {
	other := *u
	other.broker = b
	return &other
}

// apiError is a refusal of the API.
type apiError struct {
	Code     int
	Message  string
	Position *result.Position
}

func (e *apiError) Error() string { return fmt.Sprint(e.Code, " ", e.Message) }

// call sends a request to the API. body is nil for GET.
func (u *user) call(path string, body, response any) error {
	method := http.MethodGet
	var encoded []byte
	if body != nil {
		method = http.MethodPost
		encoded, _ = json.Marshal(body)
	}
	request, err := http.NewRequestWithContext(u.t.Context(), method, u.broker.URL("/api/v1"+path), bytes.NewReader(encoded))
	check(u.t, err)
	request.Header.Set("Content-Type", "application/json")
	if u.name != "" {
		request.SetBasicAuth(u.name, u.password)
	}

	received, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer received.Body.Close()
	if received.StatusCode == http.StatusOK {
		return json.NewDecoder(received.Body).Decode(response)
	}

	failure := struct{ Error *apiError }{&apiError{Code: received.StatusCode}}
	_ = json.NewDecoder(received.Body).Decode(&failure)
	return failure.Error
}

func (u *user) query(sql string, params ...any) (*result.Table, error) {
	table := &result.Table{}
	return table, u.call("/sql", map[string]any{"query": sql, "params": params}, table)
}

func (u *user) run(statements ...string) {
	u.t.Helper()
	for _, sql := range statements {
		if _, err := u.query(sql); err != nil {
			u.t.Fatalf("%s: %v", sql, err)
		}
	}
}

// text has spaces between the cells, and semicolons between the rows.
func text(table *result.Table) string {
	var rows []string
	for cells := range table.Cells() {
		var texts []string
		for _, cell := range cells {
			texts = append(texts, cell.Text())
		}
		rows = append(rows, strings.Join(texts, " "))
	}
	return strings.Join(rows, "; ")
}

func (u *user) compare(want, sql string, params ...any) error {
	table, err := u.query(sql, params...)
	if err != nil {
		return fmt.Errorf("%s: %w", sql, err)
	}
	if got := text(table); got != want {
		return fmt.Errorf("%s: got %q, want %q", sql, got, want)
	}
	return nil
}

func (u *user) expect(want, sql string, params ...any) {
	u.t.Helper()
	if err := u.compare(want, sql, params...); err != nil {
		u.t.Error(err)
	}
}

func (u *user) await(want, sql string) {
	u.t.Helper()
	program.Await(u.t, func() error { return u.compare(want, sql) })
}

// expectError returns the error's position, or the zero value.
func (u *user) expectError(want, sql string) (position result.Position) {
	u.t.Helper()
	_, err := u.query(sql)
	failed, _ := err.(*apiError)
	if failed == nil || !strings.Contains(failed.Error(), want) {
		u.t.Errorf("%s: got %v, want an error with %q", sql, err, want)
	} else if failed.Position != nil {
		position = *failed.Position
	}
	return position
}

// state returns that of a materialized view, or the zero value.
func (u *user) state(name string) (state viewcatalog.State) {
	var view viewcatalog.Description
	if u.call("/views/"+name, nil, &view) == nil && view.Materialized != nil {
		state = *view.Materialized
	}
	return state
}

func (u *user) awaitError(name, want string) {
	u.t.Helper()
	program.Await(u.t, func() error {
		if got := u.state(name).Error; !strings.Contains(got, want) || (want == "" && got != "") {
			return fmt.Errorf("the error of %s is %q, want %q", name, got, want)
		}
		return nil
	})
}

// createTable takes settings in the form name=value.
func (u *user) createTable(topic string, partitions int32, settings ...string) {
	u.t.Helper()
	configs := map[string]*string{"remote.storage.enable": new("true"), "remote.storage.iceberg.value.format": new("auto")}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	_, err := u.admin().CreateTopic(u.t.Context(), partitions, 1, configs, topic)
	check(u.t, err)
}

func (u *user) alter(topic, name, value string) {
	u.t.Helper()
	responses, err := u.admin().AlterTopicConfigs(u.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	check(u.t, err)
	check(u.t, responses[0].Err)
}

func (u *user) produce(topic string, values ...string) {
	u.t.Helper()
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	check(u.t, u.kafka.ProduceSync(u.t.Context(), records...).FirstErr())
}

// deleteRows runs a DELETE in korvet sql. The manual says to repeat one that conflicts with a copy.
func (u *user) deleteRows(table, condition string) {
	u.t.Helper()
	program.Await(u.t, func() error {
		cmd := exec.CommandContext(u.t.Context(), harness.Binary(u.t), "sql", "DELETE FROM korvet."+table+" WHERE "+condition,
			"-b", u.broker.Addr, "--catalog", u.broker.URL(""))
		cmd.Env = append(os.Environ(), "KORVET_SQL_DUCKDB_DIR="+harness.InstalledDuckDB(u.t))
		out, err := cmd.CombinedOutput()
		if err != nil && !harness.IsDuckDBConflict(string(out)) {
			u.t.Fatalf("%v: %s", err, out)
		}
		return err
	})
}

// consumer reads a topic's committed records.
type consumer struct {
	t      *testing.T
	client *kgo.Client
}

func (u *user) consume(topic string) consumer {
	return consumer{u.t, u.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))}
}

// next returns some records as key=value.
func (c consumer) next(count int) (records []string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	for len(records) < count {
		fetches := c.client.PollRecords(ctx, count-len(records))
		if ctx.Err() != nil {
			c.t.Fatalf("got only %q, want %d records", records, count)
		}
		for _, r := range fetches.Records() {
			records = append(records, string(r.Key)+"="+string(r.Value))
		}
	}
	return records
}

func (u *user) endOffset(topic string) int64 {
	u.t.Helper()
	ends, err := u.admin().ListEndOffsets(u.t.Context(), topic)
	check(u.t, err)
	check(u.t, ends.Error())
	return ends[topic][0].Offset
}

func order(id int, at, country, total string) string {
	return fmt.Sprintf(`{"order_id":%d,"placed_at":"2027-01-09T%s:00Z","country":%q,"total":%s}`, id, at, country, total)
}

const (
	decimalTotals = "remote.storage.iceberg.columns=total:decimal(10,2)"
	revenueQuery  = "SELECT date_trunc('hour', placed_at) AS hour, country, sum(total) AS total FROM orders GROUP BY 1, 2"
	createRevenue = "CREATE MATERIALIZED VIEW revenue WITH (key = 'hour, country', refresh = '1s') AS " + revenueQuery
	readRevenue   = "SELECT hour(hour), country, total FROM revenue ORDER BY ALL"
)
