package documents

import (
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const recipeTopics = `korvet topics create purchases --partitions 3 --table auto
korvet topics create shoppers --table auto --config cleanup.policy=compact
korvet produce purchases -K '|' --tombstones <<'END'
s1|{"paid":"2026-02-28T23:59:59Z","price":1}
s2|{"paid":"2026-03-01T00:00:00Z","price":2}
s1|{"paid":"2026-04-01T01:00:00+02:00","price":4}
s3|{"paid":"2026-04-01T00:00:00Z","price":8}
s3|
END
korvet produce shoppers -K '|' <<'END'
s1|{"name":"Ada","address":{"city":"Rome"}}
s2|{"name":"Bo","address":{"city":"Oslo"}}
s3|{"name":"Cy","address":{"city":"Rome"}}
s1|{"name":"Ada","address":{"city":"Oslo"}}
END
`

func TestRecipesGiveTheRightRows(t *testing.T) {
	run := runner(t, startWithDuckDB(t))
	if out, err := run(recipeTopics); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	block := regexp.MustCompile("(?s)## Recipes.*?```sql\n(.*?)```").FindStringSubmatch(read(t, "../../docs/guides/querying.md"))
	recipes := strings.Split(block[1], "\n\n")
	wanted := []string{"6\n", "Oslo,2\nRome,1\n", "Ada,5\nBo,2\nCy,8\n", "s1,4\ns2,2\n"}
	if len(recipes) != len(wanted) {
		t.Fatalf("the page has %d recipes, want %d", len(recipes), len(wanted))
	}
	for i, recipe := range recipes {
		out, err := run("korvet sql --csv 2>/dev/null <<'END'\n" + recipe + "\nEND\n")
		if _, rows, _ := strings.Cut(out, "\n"); err != nil || rows != wanted[i] {
			t.Errorf("%s\ngave %s%v, want\n%s", recipe, out, err, wanted[i])
		}
	}
}

// recordTypes sends two versions of an Avro type, ids and GUIDs in headers, two Protobuf messages and plain text.
const recordTypes = `korvet topics create orders --table schema
register() { korvet schemas register "orders-$1" - --type "$2" <<< "$3"; }
send() { korvet produce orders --subject "orders-$1" "${@:2}" <<< '{"id":7}'; }
id='{"name":"id","type":"long"}'
register a avro '{"type":"record","name":"Cancelled","fields":['$id']}'
send a
register a avro '{"type":"record","name":"Cancelled","fields":['$id',{"name":"n","type":"int","default":0}]}'
send a
register b avro '{"type":"record","name":"Delivered","fields":['$id']}'
register c json '{"title":"Paid","type":"object"}'
send c
register d protobuf 'syntax = "proto3"; message Packed { int64 id = 1; } message Lost { int64 id = 1; }'
send d
send d --message Lost
korvet produce orders <<< text
guid=$(curl -s http://localhost:8080/schemas/ids/3 | grep -o '"guid":"[^"]*' | cut -c9- | tr -d -)
for header in 0000000003 01$guid; do
  bytes=$(printf "$(sed 's/../\\x&/g' <<< $header)" | base64)
  korvet produce orders --format json \
    <<< '{"value":"\u000e","headers":[{"key":"__value_schema_id","value":"'$bytes'","value_encoding":"base64"}]}'
done
`

func TestARecipeTellsRecordTypesApart(t *testing.T) {
	run := runner(t, startWithDuckDB(t))
	section := regexp.MustCompile("(?s)## Several record types.*?`(curl .*?)`.*?```sql\n(.*?)```")
	recipe := section.FindStringSubmatch(read(t, "../../docs/reference/schema-registry.md"))
	enter := "cd " + t.TempDir() + "\n"
	if out, err := run(enter + recordTypes + recipe[1]); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	out, err := run(enter + "korvet sql --csv <<'END'\n" + recipe[2] + "END\n")
	const want = "\nCancelled,NULL,2\nDelivered,NULL,2\nPaid,NULL,1\norders-d,00,1\norders-d,0202,1\nNULL,NULL,1\n"
	if err != nil || !strings.HasSuffix(out, want) {
		t.Errorf("got %s%v, want%s", out, err, want)
	}
}

// startWithDuckDB starts a broker with default settings, and puts DuckDB on the PATH.
func startWithDuckDB(t *testing.T, settings ...string) *harness.Broker {
	for _, variable := range harness.DuckDB(t) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	dir := t.TempDir()
	t.Setenv("KORVET_REDIS_DATA_DIR", dir)
	args := append(settings, "--korvet.sql.duckdb-dir="+harness.InstalledDuckDB(t))
	return harness.Start(t, harness.Options{Own: true, DataDir: dir, Args: args})
}
