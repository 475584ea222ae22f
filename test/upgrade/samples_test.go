package upgrade

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const autoTable = "remote.storage.iceberg.value.format=auto"

// sample is a record's value, and its row in the form of typedTables.rows.
type sample struct{ value, row string }

// sampleTable is a topic that gets records in three rounds: from the release, from the korvet under test, and after a
// further step such as korvet upgrade. The rows of the earlier rounds must stay as they are.
type sampleTable struct {
	topic    string
	settings string
	kinds    map[string]datafile.Kind // of the columns that are checked; the table may have others
	rounds   [3][]sample
	// isRefilled means that this version counts the release's files as awaiting a backfill, which the release never does.
	isRefilled bool
}

// sampleTables use the column types that came with format 8.
func sampleTables() []sampleTable {
	return []sampleTable{timesTable(), nestedTable(), undecidedTable(), oddTable(), localTimesTable()}
}

func timesTable() sampleTable {
	return sampleTable{
		topic: "times", settings: autoTable,
		kinds: map[string]datafile.Kind{"day": datafile.Date, "local": datafile.LocalTimestamp, "zoned": datafile.Timestamp},
		rounds: [3][]sample{
			{{
				`{"day":"2026-01-31","local":"2026-01-31 08:00","zoned":"2026-01-31T08:00:00.25+01:00"}`,
				`day=2026-01-31 local=2026-01-31T08:00:00 zoned=2026-01-31T07:00:00.25Z`,
			}},
			{{`{"Day":"2026-02-01","local":"2026-02-01"}`, `day=2026-02-01 local=2026-02-01T00:00:00`}},
			{{`{"day":"2026-02-02","zoned":"2026-02-02T23:30-0100"}`, `day=2026-02-02 zoned=2026-02-03T00:30:00Z`}},
		},
	}
}

// nestedTable widens a field in a list of structs, so that the release's file is backfilled.
func nestedTable() sampleTable {
	return sampleTable{
		topic: "nested", settings: autoTable,
		kinds: map[string]datafile.Kind{"user": datafile.Struct, "items": datafile.List, "scores": datafile.Map},
		rounds: [3][]sample{
			{{
				`{"user":{"name":"Ada","home":{"since":"2020-05-01 12:00"}},"items":[{"price":1},{"price":2}],"scores":{"17":3}}`,
				`items=[{"price":1},{"price":2}] scores={"17":3} user={"name":"Ada","home":{"since":"2020-05-01T12:00:00"}}`,
			}},
			{{
				`{"user":{"home":{"since":"2021-06-02"},"name":"Bob"},"scores":{"18":4,"19":5}}`,
				`scores={"18":4,"19":5} user={"name":"Bob","home":{"since":"2021-06-02T00:00:00"}}`,
			}},
			{{`{"items":[{"price":2.5}],"scores":{}}`, `items=[{"price":2.5}] scores={}`}},
		},
	}
}

// undecidedTable has fields to which the release could not yet give a type.
func undecidedTable() sampleTable {
	return sampleTable{
		topic: "undecided", settings: autoTable,
		kinds: map[string]datafile.Kind{"value": datafile.Long, "note": datafile.Bool, "tags": datafile.List},
		rounds: [3][]sample{
			{{`{"value":1,"note":null,"tags":[]}`, `tags=[] value=int(1)`}},
			{{`{"value":2,"note":true,"tags":[7]}`, `note=true tags=[7] value=int(2)`}},
			{{`{"value":3,"note":false,"tags":[8,9]}`, `note=false tags=[8,9] value=int(3)`}},
		},
	}
}

// oddTable has one value that is too rare to make its column text. Only the release's tally says how rare it is.
func oddTable() sampleTable {
	usual := slices.Repeat([]sample{{`{"level":1}`, `level=int(1)`}}, 20)
	return sampleTable{
		topic: "odd", settings: autoTable, isRefilled: true,
		kinds: map[string]datafile.Kind{"level": datafile.Long},
		rounds: [3][]sample{
			append(usual, sample{`{"level":"high"}`, ``}),
			{{`{"level":2}`, `level=int(2)`}},
			{{`{"level":3}`, `level=int(3)`}},
		},
	}
}

func localTimesTable() sampleTable {
	return sampleTable{
		topic: "local-times", settings: "remote.storage.iceberg.columns=at:timestamp_ntz",
		kinds: map[string]datafile.Kind{"at": datafile.LocalTimestamp},
		rounds: [3][]sample{
			{{`{"at":"2026-01-31T08:00:00"}`, `at=2026-01-31T08:00:00`}},
			{{`{"at":"2026-01-31T10:00:00+01:00"}`, `at=2026-01-31T09:00:00`}},
			{{`{"at":"2026-01-31T10:00:00"}`, `at=2026-01-31T10:00:00`}},
		},
	}
}

// writeRound produces one round's records in each table, and checks all rounds up to that one.
func (tt *typedTables) writeRound(round int, tables ...sampleTable) {
	client := connect(tt.T, tt.broker.Addr)
	defer client.Close()
	for _, table := range tables {
		var records []*kgo.Record
		for _, s := range table.rounds[round] {
			records = append(records, &kgo.Record{Topic: table.topic, Value: []byte(s.value)})
		}
		check(tt.T, client.ProduceSync(tt.Context(), records...).FirstErr())
	}

	for _, table := range tables {
		tt.requireRounds(round, table)
	}
}

// requireRounds checks a table's rows and column types, and what a consumer gets, after the round last.
func (tt *typedTables) requireRounds(last int, table sampleTable) {
	samples := slices.Concat(table.rounds[:last+1]...)
	var rows []string
	for _, s := range samples {
		rows = append(rows, s.row)
	}
	want, names := strings.Join(rows, "; "), slices.Collect(maps.Keys(table.kinds))
	if table.isRefilled {
		redistest.Eventually(tt, table.topic+" has the rows "+want, func() bool { return tt.rows(table.topic, names...) == want })
	} else {
		tt.awaitRows(table.topic, want, names...)
	}

	for _, c := range tt.columns(table.topic) {
		if want, checked := table.kinds[c.Name]; checked && c.Kind != want {
			tt.Errorf("%s.%s has the kind %v, want %v", table.topic, c.Name, c.Kind, want)
		}
	}

	job := &harness.Job{Seeds: []string{tt.broker.Addr}, Topic: table.topic, Partitions: 1, Records: len(samples)}
	job.Value = func(i int) []byte { return []byte(samples[i].value) }
	job.Verify(tt.T)
}
