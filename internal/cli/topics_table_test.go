package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestTopicsTableSetsWhatATableNeeds(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	broker := h.startEphemeral(nil)
	const noTable = "has no effect, because the topic has no table"
	for _, step := range []struct {
		line    string
		code    int
		want    []string // parts of the output
		notWant string
	}{
		{"create events --table json", 0, []string{"topic events created"}, "warning"},
		{"describe events", 0, []string{"remote.storage.enable=true", "value.format=json"}, noTable},
		{"alter events --table debezium", 0, []string{"topic events altered"}, "warning"},
		{"describe events", 0, []string{"value.unwrap=debezium"}, noTable},
		{"alter events --table schema", 0, []string{"topic events altered"}, "warning"},
		{"describe events", 0, []string{"value.format=schema", "value.unwrap=none"}, noTable},
		{"create plain --config remote.storage.iceberg.value.format=json", 1, []string{noTable}, "created"},
		{"create plain", 0, []string{"created"}, "warning"},
		{"alter plain --config remote.storage.iceberg.value.format=schema", 1, []string{noTable}, "altered"},
		{"alter plain --table json", 0, []string{"topic plain altered"}, noTable},
		{"create page.views", 0, []string{"created"}, "warning"},
		{"create page.views --if-not-exists --table raw", 0, []string{"'korvet topics alter page.views --table raw'"}, "created"},
		{"create page-views --table json", 0, []string{"created"}, "warning"},
		{"alter page.views --table json", 0, []string{"topics page-views, page.views can have the table page_views,"}, "error"},
		{"create Events --table json", 0, []string{"topics Events, events can have the table events,"}, "error"},
		{"create EVENTS", 0, []string{"created"}, "warning"},
		{"alter events --partitions 2", 0, []string{"altered"}, "warning"},
		{"create users --table debezium -c cleanup.policy=compact", 0, []string{"created"}, "warning"},
		{"alter users -c cleanup.policy=compact", 0, []string{"altered"}, "warning"},
		{"alter EVENTS --append-config cleanup.policy=compact", 0, []string{"deletes every record without a key"}, "error"},
		{"alter users --partitions 2", 0, []string{"altered"}, "warning"},
		{"alter plain -c remote.storage.iceberg.columns=a:long", 0, []string{"altered"}, "warning"},
		{"alter plain --append-config remote.storage.iceberg.columns=b:decimal(9,2) " +
			"--append-config remote.storage.iceberg.columns=c:decimal(8,2)", 0, []string{"altered"}, "warning"},
		{"alter plain --append-config remote.storage.iceberg.columns=a:double", 0, []string{"altered"}, "warning"},
		{"describe plain", 0, []string{"columns=b:decimal(9,2),c:decimal(8,2),a:double"}, "error"},
		{"alter plain --append-config retention.ms=5", 1, []string{"retention.ms"}, "altered"},
		{"create other --table avro", 2, []string{"json, schema, debezium, debezium-flat or raw"}, "created"},
		{"create other --table json --config remote.storage.enable=false", 2, []string{"contradicts"}, "created"},
		{"--list --table json", 2, []string{"only to create and alter"}, "events"},
	} {
		args := append([]string{"topics"}, strings.Fields(step.line)...)
		code, out, stderr := h.run(append(args, "--bootstrap-server", broker.BootstrapServers)...)
		said := out + stderr
		if code != step.code || strings.Contains(said, step.notWant) {
			t.Errorf("%s: exit %d, said %s, want exit %d without %q", step.line, code, said, step.code, step.notWant)
		}
		for _, want := range step.want {
			if !strings.Contains(said, want) {
				t.Errorf("%s: said %s, want %q", step.line, said, want)
			}
		}
	}
}

const shortLag = "remote.storage.iceberg.target.lag.ms=1000"

// eventsTable has the commands for the topic events on a broker of its own.
type eventsTable struct {
	change  func(action, table, setting string)
	produce func(lines string)
	await   func(want, notWant string) // in the table's description
}

func startEventsTable(t *testing.T) (e eventsTable) {
	h := newHome(t)
	broker := h.startEphemeral(nil)

	e.change = func(action, table, setting string) {
		t.Helper()
		code, _, stderr := h.run("topics", action, "events", "--table", table, "--config", setting, "-b", broker.BootstrapServers)
		if code != 0 {
			t.Fatal(stderr)
		}
	}
	e.produce = func(lines string) {
		t.Helper()
		produce := h.command("produce", "events", "-b", broker.BootstrapServers)
		produce.Stdin = strings.NewReader(lines)
		if out, err := produce.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	e.await = func(want, notWant string) {
		t.Helper()
		var described output
		eventually(t, want+" in:\n", &described, func() bool {
			_, out, stderr := h.run("tables", "describe", "events", "--korvet.redis.uri="+broker.Redis,
				"--korvet.storage.remote.path=file://"+broker.DataDir+"/tier")
			described = output{}
			fmt.Fprint(&described, out, stderr)
			return strings.Contains(out, want) && !strings.Contains(out, notWant)
		})
	}
	return e
}

func TestTablesDescribePointsOutRenamedColumns(t *testing.T) {
	t.Parallel()
	e := startEventsTable(t)
	e.change("create", "json", shortLag)
	e.change("alter", "json", "remote.storage.iceberg.column.prefix=")
	e.produce(`{"timestamp":"2026-03-01T10:00:00Z","a-b":1}`)
	e.await(`the field "timestamp" is in the column value_timestamp`, `the field "a-b"`)
}

func TestAJSONTableOpensConnectsEnvelope(t *testing.T) {
	t.Parallel()
	e := startEventsTable(t)
	e.change("create", "json", shortLag)
	e.produce(`{"schema":{"type":"struct","fields":[{"field":"shelf","type":"int32"}]},"payload":{"shelf":7}}`)
	e.await("shelf", "envelope")
}
