package clients

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/test/harness"
)

// dbtFiles are the project at its start. The guide has its profile.
var dbtFiles = map[string]string{
	"dbt_project.yml": `
name: fleet
profile: korvet
flags: {send_anonymous_usage_stats: false, version_check: false}
models:
  +persist_docs: {relation: true, columns: true}`,

	"models/schema.yml": `
sources:
  - name: korvet
    schema: public
    tables: [{name: trips}]
models:
  - name: rides
    description: Each trip's length
    columns:
      - {name: id, description: "The trip's id", data_tests: [unique, not_null]}
      - name: city
        data_tests:
          - accepted_values: {arguments: {values: [Rome]}}
          - relationships: {arguments: {to: ref('cities'), field: city}}
  - name: cities
    description: One row for each city
    columns:
      - {name: city, description: Its name, data_tests: [unique]}`,

	"models/known.sql": `{{ config(materialized='ephemeral') }} select * from {{ source('korvet', 'trips') }} where city is not null`,
	"models/rides.sql": `select id, city, km from {{ ref('known') }} -- a comment at the end`,
	"models/cities.sql": `{{ config(materialized='materialized_view', indexes=[{'columns': ['city'], 'unique': true}],
		post_hook="ALTER MATERIALIZED VIEW {{ this }} SET (refresh = '5s')") }}
		select city, sum(km) as length from {{ ref('rides') }} group by city`,
	"models/longest.sql": `select max(length) as length from {{ ref('cities') }}`,
	"models/report.sql":  `{{ config(materialized='materialized_view') }} select length from {{ ref('longest') }}`,
	"models/drivers.sql": `select distinct driver->>'name' as name from {{ ref('known') }}`,
	"models/miles.sql":   `select id, km / 1.6 as miles from {{ ref('rides') }}`,
}

// dbtProject is a folder with models for a broker.
type dbtProject struct {
	world
	t        *testing.T
	dbt, dir string
}

func newDbtProject(t *testing.T) dbtProject {
	p := dbtProject{t: t, dbt: filepath.Join(harness.PostgresClient(t, "dbt"), "bin", "dbt"), dir: t.TempDir(), world: start(t)}
	host, port, err := net.SplitHostPort(p.address)
	check(t, err)

	check(t, os.Mkdir(filepath.Join(p.dir, "models"), 0o700))
	p.write("profiles.yml", strings.NewReplacer("localhost", host, "5433", port).Replace(codeIn(t, "views.md", "dbt")))
	for name, text := range dbtFiles {
		p.write(name, text)
	}
	return p
}

func (p dbtProject) write(name, text string) {
	check(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
}

// expectOutput runs dbt, whose exit code follows from its output.
func (p dbtProject) expectOutput(command string, wanted ...string) {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), p.dbt, strings.Fields(command)...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "DO_NOT_TRACK=1", "DBT_USE_COLORS=false", "DBT_PROFILES_DIR="+p.dir)

	out, err := cmd.CombinedOutput()
	for _, want := range wanted {
		if !strings.Contains(string(out), want) {
			p.t.Fatalf("dbt %s: %v, and the output lacks %q:\n%s", command, err, want, out)
		}
	}
}

func (p dbtProject) expectRows(query string, want ...string) {
	p.t.Helper()
	conn, err := pgconn.Connect(p.t.Context(), p.url())
	check(p.t, err)
	defer conn.Close(p.t.Context())

	result := conn.ExecParams(p.t.Context(), query, nil, nil, nil, nil).Read()
	check(p.t, result.Err)
	var got strings.Builder
	for _, row := range result.Rows {
		fmt.Fprintf(&got, "%s\n", row)
	}
	expect(p.t, got.String(), want...)
}

func (p dbtProject) topics() kadm.TopicDetails {
	topics, err := kadm.NewClient(p.kafka(p.t)).ListTopics(p.t.Context())
	check(p.t, err)
	return topics
}

func TestDbt(t *testing.T) {
	p := newDbtProject(t)
	const relations = "SELECT string_agg(relname || ':' || relkind::text, ' ' ORDER BY relname) FROM pg_class WHERE relkind IN ('v', 'm')"
	const built = "[cities:m drivers:v longest:v miles:v report:m rides:v]"

	p.expectOutput("run", "PASS=6 WARN=0 ERROR=0")
	p.expectRows(relations, built)
	p.expectRows("TABLE report", "[7.25]")
	before := p.topics()

	// The view miles is broken between the replacement of rides and its own.
	p.write("models/rides.sql", `select id, city, km, 2 * km as round_trip from {{ ref('known') }}`)
	p.write("models/miles.sql", `select id, round_trip / 1.6 as miles from {{ ref('rides') }}`)
	p.expectOutput("run", "PASS=6 WARN=0 ERROR=0", "REFRESH MATERIALIZED VIEW")
	p.write("models/rides.sql", `select id, city, km, 2 * km as both_ways from {{ ref('known') }}`)
	p.write("models/miles.sql", `select id, both_ways / 2 as miles from {{ ref('rides') }}`)
	p.write("models/cities.sql", strings.Replace(dbtFiles["models/cities.sql"], "sum(km)", "sum(both_ways)", 1))
	p.expectOutput("run --full-refresh --select +cities miles", "PASS=3 WARN=0 ERROR=0")
	p.expectRows(relations, built)
	p.expectRows("SELECT length, miles FROM longest, miles WHERE id = 2", "[14.5 7.25]")

	p.expectOutput("run --full-refresh", "PASS=6 WARN=0 ERROR=0")
	p.expectRows("TABLE report", "[14.5]")
	for _, name := range []string{"cities", "report"} {
		if p.topics()[name].ID != before[name].ID {
			t.Errorf("%s has another topic after a full refresh", name)
		}
	}

	p.expectOutput("test", "FAIL 1 accepted_values_rides_city__Rome", "PASS=4 WARN=0 ERROR=1")
	p.expectOutput("docs generate", "Catalog written")
	p.expectCatalog()

	p.write("models/longest.sql", `{{ config(materialized='materialized_view') }} `+dbtFiles["models/longest.sql"])
	p.write("models/cities.sql", `select city, sum(km) as length from {{ ref('rides') }} group by city`)
	p.expectOutput("run --select cities+", "PASS=3 WARN=0 ERROR=0")
	p.expectRows(relations, "[cities:v drivers:v longest:m miles:v report:m rides:v]")
	p.expectRows("TABLE report", "[7.25]")

	p.write("models/longest.sql", dbtFiles["models/longest.sql"])
	p.write("models/cities.sql", dbtFiles["models/cities.sql"])
	p.write("models/copy.sql", `{{ config(materialized='table') }} select 1 as n`)
	p.expectOutput("run", "PASS=6 WARN=0 ERROR=1", "materialized='materialized_view'")
	p.expectRows(relations, built)
	expect(t, strings.Join(p.topics().Names(), " "), "cities report trips zones")
}

// expectCatalog checks what dbt docs generate has found.
func (p dbtProject) expectCatalog() {
	type relation struct {
		Metadata struct{ Type, Comment string }
		Columns  map[string]struct{ Type, Comment string }
	}
	var catalog struct{ Nodes, Sources map[string]relation }
	text, err := os.ReadFile(filepath.Join(p.dir, "target", "catalog.json"))
	check(p.t, err)
	check(p.t, json.Unmarshal(text, &catalog))

	expect(p.t, fmt.Sprint(catalog.Nodes["model.fleet.cities"]),
		"{{MATERIALIZED VIEW One row for each city} map[city:{text Its name} length:{double precision }]}")
	rides := catalog.Nodes["model.fleet.rides"]
	expect(p.t, fmt.Sprint(rides.Metadata, rides.Columns["id"]), "{VIEW Each trip's length} {bigint The trip's id}")
	expect(p.t, catalog.Sources["source.fleet.korvet.trips"].Columns["fare"].Type, "numeric(10,2)")
}
