package answers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/postgres"
)

// tables have their rows in testdata/tables. A topic with an Avro schema there gets that schema's columns, and any
// other is an auto table.
var tables = []string{"trips", "drivers", "edges", "visits"}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	return string(text)
}

func tableFile(name string) string { return filepath.Join("testdata", "tables", name) }

// startBroker returns a broker's connection string, and a function that runs korvet's commands on it.
func startBroker(t *testing.T) (url string, korvet func(args ...string)) {
	port := redistest.FreePort(t)
	broker := harness.StartProduction(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir=" + harness.InstalledDuckDB(t),
		"--korvet.postgres.host=127.0.0.1", fmt.Sprint("--korvet.postgres.port=", port),
	}}).Brokers[0]

	return fmt.Sprintf("postgresql://127.0.0.1:%d/korvet", port), func(args ...string) {
		command := exec.CommandContext(t.Context(), harness.Binary(t), args...)
		command.Env = append(os.Environ(), "KORVET_BOOTSTRAP_SERVER="+broker.Addr, "KORVET_SCHEMA_REGISTRY="+broker.URL(""))
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("korvet %s: %v\n%s", args, err, out)
		}
	}
}

// startKorvet returns the connection string of a broker that has the tables.
func startKorvet(t *testing.T) string {
	url, korvet := startBroker(t)
	for _, table := range tables {
		korvet("topics", "create", table, "--partitions=1", "--table=auto")
		produce := []string{"produce", table, "--file=" + tableFile(table+".jsonl")}
		if _, err := os.Stat(tableFile(table + ".avsc")); err == nil {
			korvet("schemas", "register", table+"-value", tableFile(table+".avsc"), "--type=avro")
			produce = append(produce, "--subject="+table+"-value")
		}
		korvet(produce...)
	}
	return url
}

// startPostgreSQL returns the connection string of a PostgreSQL that has the tables.
func startPostgreSQL(t *testing.T) string {
	server := postgres.Start(t, harness.PostgreSQL(t))

	statements := read(t, tableFile("postgres.sql"))
	for _, table := range tables {
		for row := range strings.Lines(read(t, tableFile(table+".jsonl"))) {
			statements += fmt.Sprintf("INSERT INTO %s SELECT * FROM json_populate_record(NULL::%[1]s, $row$%s$row$);", table, row)
		}
	}

	_, err := server.SQL(statements + "UPDATE edges SET bytes = decode(convert_from(bytes, 'UTF8'), 'base64');")
	check(t, err)
	return server.URL()
}
