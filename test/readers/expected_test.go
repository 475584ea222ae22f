package readers_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

func TestATopicHasItsSchemasColumnsBeforeItsFirstRecord(t *testing.T) {
	t.Parallel()
	const trip = `syntax = "proto3"; message Trip { string city = 1; }`
	const format = "remote.storage.iceberg.value.format=schema"
	w := newWorld(t, "file://"+t.TempDir(), "")
	duckdb := newEngine(t, "duckdb", engineSettings{URI: w.uri(), Home: install(t, "engines")})

	w.register("schema_first", sr.TypeProtobuf, trip)
	w.createTiered("schema_first", format)
	w.createTiered("topic_first", format, "schema.value.subject=travel-value")
	w.register("travel", sr.TypeProtobuf, trip)
	for _, table := range []string{"korvet.topic_first", "korvet.schema_first", "korvet_live.topic_first"} {
		answer, err := duckdb.try("select", object{"table": table, "columns": []string{"city"}})
		if err != nil || len(answer.Selected) > 0 {
			t.Errorf("%s: %+v, %v", table, answer, err)
		}
	}

	w.send(&kgo.Record{Topic: "topic_first", Value: []byte("\x0a\x04Oslo")})
	w.awaitEnd("topic_first", 1)
	if err := compareRows(t, duckdb, "topic_first", []object{{"city": "Oslo"}}); err != nil {
		t.Error(err)
	}
}
