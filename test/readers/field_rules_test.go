package readers_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestRowsOfAnOlderSchemaHaveTheDefault(t *testing.T) {
	t.Parallel()
	a := newAsker(t)
	for _, topic := range []string{"avro", "unused", "jsons"} {
		a.run("", "topics", "create", topic, "--table", "schema")
	}

	const record, id = `{"type":"record","name":"User","fields":[{"name":"id","type":"long"}`, `"id":{"type":"integer"}`
	const added = record + `,{"name":"tier","type":["string","null"],"default":"it's basic"},` +
		`{"name":"note","type":["null","string"],"default":null},` +
		`{"name":"home","type":{"type":"record","name":"Home","fields":[{"name":"x","type":"int"}]},"default":{"x":3}},` +
		`{"name":"since","type":{"type":"int","logicalType":"date"},"default":365}]}`
	a.sendWith("avro", "avro", record+"]}", `{"id":1}`)
	a.sendWith("avro", "avro", added, `{"id":2,"tier":"gold","note":"a","since":"2026-01-01"}`)
	a.run(record+"]}", "schemas", "register", "unused-value", "-", "--type", "avro")
	a.sendWith("unused", "avro", added, `{"id":1,"tier":null}`)

	const object = `{"type":"object","additionalProperties":false,"properties":{` + id
	a.sendWith("jsons", "json", object+"}}", `{"id":1}`)
	a.sendWith("jsons", "json", object+`,"n":{"oneOf":[{"type":"null"},{"type":"integer","default":5}]}}}`, `{"id":2,"n":1}`)

	const idField, activeField = `{"field":"id","type":"int64"}`, `{"field":"active","type":"boolean","default":true}`
	event := func(fields, row string) string {
		return `{"schema":{"type":"struct","fields":[{"field":"op","type":"string"},{"field":"after","type":"struct",` +
			`"fields":[` + fields + `]}]},"payload":{"op":"c","after":` + row + `}}`
	}
	a.run("", "topics", "create", "changes", "--table", "debezium")
	a.send("changes", []string{
		"1|" + event(idField, `{"id":1}`), "2|" + event(idField+","+activeField, `{"id":2,"active":true}`),
	}, "--key-separator", "|")

	a.create("types", "schema",
		`{"schema":{"type":"struct","fields":[{"field":"other","type":"int64"}]},"payload":{"other":1}}`,
		`{"schema":{"type":"struct","fields":[`+activeField+`]},"payload":{"active":true}}`)

	a.expectLiveAndCopied(
		answer{"SELECT count(*) FROM @avro WHERE tier = 'it''s basic'", "1", ""},
		answer{"SELECT sum(home.x) FROM @avro", "6", ""},
		answer{"SELECT min(since) FROM @avro WHERE note IS NULL", "1971-01-01", ""},
		answer{"SELECT count(tier) FROM @unused", "0", ""},
		answer{"SELECT sum(n) FROM @jsons", "6", ""},
		answer{"SELECT count(*) FROM @changes WHERE active", "2", ""},
		answer{"SELECT count(active) FROM @types", "1", ""},
	)
}

func TestAFieldInAListHasItsDeclaredType(t *testing.T) {
	t.Parallel()
	a := newAsker(t)
	const setting = "remote.storage.iceberg.columns="
	orders := []string{`{"items":[{"price":9.5},{"price":"free"}]}`, `{"items":[{"price":19.990000000000002}]}`}

	a.run("", "topics", "create", "early", "--table", "auto", "--config", setting+"items.price:decimal(10,2),items.typo:long")
	a.send("early", orders)
	a.create("late", "auto", orders...)
	a.awaitCopies()
	a.run("", "topics", "alter", "late", "--config", setting+"items.element.price:decimal(10,2)")

	for _, topic := range []string{"early", "late"} {
		for _, namespace := range []string{"korvet_live.", "korvet."} {
			a.awaitValue("SELECT sum(item.price)::TEXT FROM (SELECT unnest(items) AS item FROM "+namespace+topic+")", "29.49")
			a.awaitValue("SELECT count(*) FROM (DESCRIBE "+namespace+topic+") WHERE column_name LIKE 'items%'", "1")
		}
	}

	diagnosis := a.doctor(a.broker, a.store)
	if !strings.Contains(diagnosis, "give no value their type: items.typo") {
		t.Errorf("doctor printed: %s", diagnosis)
	}
}

func (a *asker) awaitValue(query, want string) {
	a.t.Helper()
	eventually(a.t, func() error {
		if got, said := a.post(query); got != want {
			return fmt.Errorf("%s gives %q, want %q: %s", query, got, want, said)
		}
		return nil
	})
}
