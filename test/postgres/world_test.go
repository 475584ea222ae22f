package postgres

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// endless is a query that needs little memory and does not end.
const endless = "SELECT count(*) FROM generate_series(1, 1000000000000000000)"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func settings(t *testing.T, more ...string) []string {
	return append([]string{"--korvet.postgres.port=0", "--korvet.sql.duckdb-dir=" + harness.InstalledDuckDB(t)}, more...)
}

func start(t *testing.T, args ...string) *harness.Production {
	return harness.StartProduction(t, harness.Profile{FileTier: true, Args: settings(t, args...)})
}

// urlOf returns the connection string that a broker has logged last.
func urlOf(t *testing.T, b *harness.Broker) string {
	t.Helper()
	found := regexp.MustCompile(`postgresql://[^\s"]+`).FindAllString(b.Logs(), -1)
	if len(found) == 0 {
		t.Fatal("the log has no connection string")
	}
	return found[len(found)-1]
}

// client is a connection of pgx, whose methods fail the test.
type client struct {
	*pgx.Conn
	t *testing.T
}

func connect(t *testing.T, url string) client {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	check(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return client{conn, t}
}

// answer returns the rows of a query, or the code of its error.
func (c client) answer(query string, args ...any) string {
	rows, _ := c.Query(c.t.Context(), query, args...)
	values, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) ([]any, error) { return row.Values() })
	if err != nil {
		return codeOf(err)
	}
	return fmt.Sprint(values)
}

func (c client) expect(want, query string, args ...any) {
	c.t.Helper()
	if got := c.answer(query, args...); got != want {
		c.t.Errorf("%s: got %.500s, want %s", query, got, want)
	}
}

func codeOf(err error) string {
	if failed, ok := errors.AsType[*pgconn.PgError](err); ok {
		return failed.Code
	}
	return fmt.Sprint(err)
}

func kafka(t *testing.T, p *harness.Production, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(p.Seeds()...))...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

func createTable(t *testing.T, client *kgo.Client, topic string, values ...string) {
	t.Helper()
	configs := map[string]*string{
		"remote.storage.enable": new("true"), "remote.storage.iceberg.value.format": new("auto"),
		"remote.storage.iceberg.target.lag.ms": new("1000"),
	}
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, configs, topic)
	check(t, err)
	produce(t, client, topic, values...)
}

func produce(t *testing.T, client *kgo.Client, topic string, values ...string) {
	t.Helper()
	for _, value := range values {
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
}

func awaitMetric(t *testing.T, b *harness.Broker, name string, want float64) {
	t.Helper()
	redistest.Eventually(t, fmt.Sprint(name, " to be ", want), func() bool { return b.Metric(name) == want })
}

func contains(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
