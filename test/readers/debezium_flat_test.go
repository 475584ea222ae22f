package readers_test

import (
	"fmt"
	"testing"

	"github.com/korvet-io/korvet/test/harness/postgres"
)

// flattenings are the ways in which ExtractNewRecordState marks a deletion.
var flattenings = []struct {
	name, settings string
	markers        string // unless they are the default ones
	perDeletion    int    // records
}{
	{"tombstone", "tombstone", "", 1},
	{"converted", "delete-to-tombstone", "", 1},
	{"rewritten", "rewrite", "", 1},
	{"twice", "rewrite-with-tombstone;add.fields=op,table", "", 2},
	{"boolean", "rewrite;spec=__deleted:boolean", "", 1},
	{"header", "rewrite;exclude=__deleted;add.headers=op", "", 1},
	{"prefixed", "rewrite;exclude=__deleted;add.fields=op;add.fields.prefix=cdc_", "cdc_op", 1},
}

func TestFlattenedDebeziumTablesEqualTheirSource(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Debezium")
	}
	home := install(t, "debezium")
	w, p := newWorld(t, "file://"+t.TempDir(), ""), postgres.Start(t, home)

	var arguments []string
	for _, f := range flattenings {
		settings := []string{"remote.storage.iceberg.value.unwrap=debezium-flat", "cleanup.policy=compact"}
		if f.markers != "" {
			settings = append(settings, "remote.storage.iceberg.value.delete.markers="+f.markers)
		}
		w.createTiered(f.name+"_avro", settings...)
		w.createTiered(f.name+"_envelope", settings...)
		w.createTiered(f.name+"_plain", append(settings, plainTypes)...)
		arguments = append(arguments, f.name+";delete.tombstone.handling.mode="+f.settings)
	}
	must(p.SQL(createCustomers + ";" + fmt.Sprintf(insertCustomers, 1, 10)))(t)
	w.startCapture(t, home, p, arguments...)
	duckdb := newEngine(t, "duckdb", engineSettings{URI: w.uri(), Home: install(t, "engines")})

	eachTopic := func(do func(topic string, perDeletion int)) {
		for _, f := range flattenings {
			for _, encoding := range []string{"_avro", "_envelope", "_plain"} {
				do(f.name+encoding, f.perDeletion)
			}
		}
	}
	compare := func(namespace string) {
		for _, f := range flattenings {
			if err := compareWithSource(t, duckdb, p, namespace+"."+f.name); err != nil {
				t.Error(err)
			}
		}
	}
	eachTopic(func(topic string, _ int) {
		w.awaitEnd(topic, 10)
		w.setCopying(t, topic, false)
	})

	const rows, deletions = 10 + 4 + 1 + 1, 2 + 1
	must(p.SQL(`DELETE FROM customers WHERE id % 5 = 0; ALTER TABLE customers ADD COLUMN city text;
		UPDATE customers SET city = 'Rome', name = NULL WHERE id < 5; INSERT INTO customers (id, city) VALUES (5, 'Oslo');
		UPDATE customers SET id = 100 WHERE id = 6`))(t)
	eachTopic(func(topic string, perDeletion int) { w.awaitProduced(rows+deletions*perDeletion, topic) })
	compare("korvet_live")

	eachTopic(func(topic string, _ int) { w.setCopying(t, topic, true) })
	eachTopic(func(topic string, perDeletion int) { w.awaitEnd(topic, rows+deletions*perDeletion) })
	compare("korvet")
}
