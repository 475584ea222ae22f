package live

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// expectColumns loads the live table, and checks the names and types of the ordinary one's typed columns.
func (r *rig) expectColumns(p *workertest.Part, want string) {
	r.Helper()
	r.load()
	_, state := r.Files(p)

	var columns []string
	for _, f := range state.Schema().Fields() {
		if f.ID > datafile.HeaderValueID {
			columns = append(columns, f.Name+" "+typedcolumns.TypeName(f.Type))
		}
	}
	if got := strings.Join(columns, ", "); got != want {
		r.Errorf("the columns are %q, want %q", got, want)
	}
}

func TestExpectedColumnsLeaveNoTraceAfterTheFirstRecord(t *testing.T) {
	r := newRig(t)
	r.Tables.Schemas.Name = "events-value"
	p := r.topic(1, withSchemas)[0]
	r.expectColumns(p, "")

	first := r.addTrip("int32 km = 2;")
	r.expectColumns(p, "city string, km int")
	r.addTrip("int64 distance = 2;")
	r.expectColumns(p, "city string, distance long")

	r.alter(p, "remote.storage.iceberg.value.format=raw")
	r.expectColumns(p, "")
	r.alter(p, withSchemas)
	send(p, "tombstone")
	r.copyAll(p)
	r.expectColumns(p, "city string, distance long")

	send(p, "="+first+"\x0a\x01a\x10\x07")
	r.copyAll(p)
	r.expectColumns(p, "city string, km int")
	r.expect("city km", "<nil> <nil>", "a 7")
}

func TestExpectedColumnsAreThoseOfARecord(t *testing.T) {
	const row = `{"type":"record","name":"R","fields":[{"name":"offset","type":"int"},{"name":"u","type":["int","string"]}]}`
	const event = `{"type":"record","name":"E","fields":[{"name":"after","type":` + row + `},{"name":"op","type":"string"}]}`
	const rowColumns = "offset int, u struct<int: int, string: string>"
	for name, c := range map[string]struct {
		format                    schema.Format
		text, setting, data, want string
	}{
		"Avro":     {schema.Avro, row, withSchemas, "\x02\x00\x02", rowColumns},
		"Debezium": {schema.Avro, event, "remote.storage.iceberg.value.unwrap=debezium", "\x02\x00\x02\x02c", rowColumns + ", _op string"},
		"declared": {schema.JSON, `{"properties":{"a":{"type":"string"},"b":{"type":"string"}}}`,
			"remote.storage.iceberg.columns=b:date", "{}", "b date, a string"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.Tables.Schemas.Name = "events-value"
			prefix := r.Tables.Schemas.AddVersion(t, c.format, c.text)
			p := r.topic(1, withSchemas, c.setting, "remote.storage.iceberg.column.prefix=_kafka_")[0]
			r.expectColumns(p, c.want)

			send(p, "="+string(prefix)+c.data)
			r.expectColumns(p, c.want)
			if _, state := r.Files(p); typedcolumns.HasExpected(state.Schema()) {
				t.Error("columns are still expected")
			}
		})
	}
}
