package clients

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

func connect(t *testing.T, url string) *pgxpool.Pool {
	pool, err := pgxpool.New(t.Context(), url)
	check(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// lines returns a query's rows in PostgreSQL's text, like psql -At.
func lines(t *testing.T, pool *pgxpool.Pool, query string, parameters ...any) string {
	t.Helper()
	rows, _ := pool.Query(t.Context(), query, append([]any{pgx.QueryResultFormats{pgx.TextFormatCode}}, parameters...)...)
	all, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (string, error) {
		var cells []string
		for _, cell := range row.RawValues() {
			cells = append(cells, string(cell))
		}
		return strings.Join(cells, "|"), nil
	})
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return strings.Join(all, "\n")
}

// goRecipe has the guide's code.
func goRecipe(ctx context.Context, url string) (km float64, _ error) {
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return 0, err
	}
	defer pool.Close()

	err = pool.QueryRow(ctx, "SELECT sum(km) FROM trips WHERE city = $1", "Rome").Scan(&km)
	return km, err
}

func TestPgx(t *testing.T) {
	w := start(t)

	self, err := os.ReadFile("pgx_test.go")
	check(t, err)
	if !strings.Contains(strings.ReplaceAll(string(self), "\n\t", "\n"), w.recipe(t, "Go")) {
		t.Error("goRecipe differs from the guide")
	}
	km, err := goRecipe(t.Context(), w.url())
	check(t, err)
	expect(t, fmt.Sprint(km), "6.5")

	pool := connect(t, w.url())
	expect(t, lines(t, pool, "SELECT table_name FROM information_schema.tables WHERE table_schema = $1 ORDER BY 1", "public"),
		"trips", "zones")

	var trip struct {
		id      int64
		fare    float64
		started time.Time
		stops   []string
		driver  map[string]string
	}
	row := pool.QueryRow(t.Context(), "SELECT id, fare, started, stops, driver FROM trips WHERE km > $1 AND started < $2",
		3, time.Date(2027, 1, 3, 0, 0, 0, 0, time.UTC))
	check(t, row.Scan(&trip.id, &trip.fare, &trip.started, &trip.stops, &trip.driver))
	expect(t, fmt.Sprint(trip.id, trip.fare, trip.started.UTC(), trip.stops, trip.driver),
		"2 0.05 2027-01-02 10:30:00 +0000 UTC [b c d] map[name:Bo]")
}

func TestTheCatalogHasTheColumnsOfResults(t *testing.T) {
	w := start(t)
	pool := connect(t, w.url())
	program.Await(t, func() error { // The storage worker creates the copied table.
		_, err := pool.Exec(t.Context(), "SELECT 1 FROM copied.zones")
		return err
	})

	for _, table := range []string{"trips", "zones", "copied.zones"} {
		rows, err := pool.Query(t.Context(), "SELECT * FROM "+table)
		check(t, err)
		var want []string
		for _, field := range rows.FieldDescriptions() {
			want = append(want, fmt.Sprintf("%s|%d|%d", field.Name, field.DataTypeOID, field.TypeModifier))
		}
		rows.Close()

		const query = "SELECT attname, atttypid, atttypmod FROM pg_attribute WHERE attrelid = $1::regclass ORDER BY attnum"
		expect(t, lines(t, pool, query, table), want...)
	}
}

func TestTheCatalogShowsOnlyWhatTheCallerMayRead(t *testing.T) {
	const password = "a-long-enough-password"
	w := startBroker(t, "--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")
	harness.CreateUser(t, w.Redis, "ann", password)
	harness.CreateUser(t, w.Redis, "admin", password)
	admin := w.kafka(t, kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha256Mechanism()))
	program.Await(t, func() error { return admin.Ping(t.Context()) })
	createTables(t, admin)

	acl := kadm.NewACLs().Allow("User:ann").AllowHosts().Topics("zones").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
	_, err := kadm.NewClient(admin).CreateACLs(t.Context(), acl)
	check(t, err)

	url := "postgresql://%s:" + password + "@" + w.address + "/korvet"
	const tables = "SELECT DISTINCT relname FROM pg_class ORDER BY 1"
	expect(t, lines(t, connect(t, fmt.Sprintf(url, "admin")), tables), "trips", "zones")

	ann := connect(t, fmt.Sprintf(url, "ann"))
	expect(t, lines(t, ann, tables), "zones")
	expect(t, lines(t, ann, "SELECT DISTINCT table_name FROM information_schema.columns"), "zones")
	expect(t, lines(t, ann, "SELECT current_user, to_regclass('trips') IS NULL"), "ann|t")
}
