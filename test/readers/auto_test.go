package readers_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/health/inspect"
)

const fromAnything = "remote.storage.iceberg.value.format=auto"

// oddName has every character that a column's name keeps, apart from letters and digits.
const oddName = "a b-@$#%&+/():;,?!*[]{}=<>|~^"

// parcels is an auto table whose records gain nested fields and wider values in stages.
type parcels struct {
	*world
	stage int
	rows  []object // as engines return them
}

func (p *parcels) next() *kgo.Record {
	i := len(p.rows)
	at := time.Date(2026, 3, 1, i, 30, 0, 0, time.UTC)
	to := object{"city": fmt.Sprint("city ", i%4), "floor": i % 7, oddName: i}
	item := object{"sku": fmt.Sprint("s", i), "grams": i}
	row := object{
		"partition": 0, "offset": i, "day": at.Format(time.DateOnly), "to": to, "items": []any{item}, oddName: i,
		"scans": object{at.Format(time.DateOnly): i}, "big": json.Number(fmt.Sprint("184467440737095516", 10+i)),
	}
	if p.stage >= 1 {
		to["zip"] = 1000 + i
		row["refund"] = i
	}
	if p.stage >= 2 {
		item["box"] = object{"fragile": true} // A new field in a list needs a backfill too.
		to["floor"] = float64(i) + 0.5
		item["grams"] = float64(i) + 0.25
	}

	sent := maps.Clone(row)
	sent["refund"] = row["refund"] // It is null at first.
	sent["at"] = at.In(time.FixedZone("", 3600)).Format(time.RFC3339)
	sent["local"] = at.Format(time.DateTime)
	row["at"] = at.Format("2006-01-02T15:04:05.000000")
	row["local"] = row["at"]
	row["big"] = fmt.Sprint(row["big"])

	p.rows = append(p.rows, row)
	headers := []kgo.RecordHeader{{Key: "n", Value: []byte{byte(i)}}}
	return &kgo.Record{Topic: "parcels", Value: must(json.Marshal(sent))(p.t), Headers: headers}
}

// widen begins the last stage, in which the earlier rows have doubles too.
func (p *parcels) widen() {
	p.stage++
	for _, row := range p.rows {
		to, item := row["to"].(object), row["items"].([]any)[0].(object)
		to["floor"] = json.Number(fmt.Sprint(to["floor"], ".0"))
		item["grams"] = json.Number(fmt.Sprint(item["grams"], ".0"))
	}
}

func (p *parcels) check(step string, all []*engine, table string) {
	filters := map[string]string{"day": "date", "at": "timestamptz", "to.city": "string", "to.zip": "long", "refund": "long"}
	if p.stage >= 2 {
		filters["to.floor"] = "double"
	}

	for _, e := range all {
		p.t.Run(step+"/"+e.name, func(t *testing.T) {
			if err := compareRows(t, e, table, p.rows); err != nil {
				t.Error(err)
			}
			if p.stage > 0 && len(p.rows) == p.rows[len(p.rows)-1]["offset"].(int)+1 {
				checkFilters(t, e, table, p.rows, filters)
			}
		})
	}
}

func TestEnginesReadOlderFilesOfAnAutoTable(t *testing.T) {
	t.Parallel()
	p := &parcels{world: newWorld(t, "file://"+t.TempDir(), "", "--korvet.storage.remote.iceberg.merge.enabled=false")}
	p.createTiered("parcels", fromAnything)
	all := p.nestedEngines()
	p.copyRecords(20, p.next)
	p.check("at first", all, "parcels")

	first := p.describeFiles("parcels").Data[0]
	p.stage++
	p.copyRecords(20, p.next)
	p.check("added", all, "parcels")
	if now := p.describeFiles("parcels").Data[0]; now != first {
		t.Errorf("new fields have replaced the file %v with %v", first, now)
	}

	p.widen()
	p.setCopying(t, "parcels", false)
	p.send(p.next())
	p.check("widened, live", all, "korvet_live.parcels")

	p.setCopying(t, "parcels", true)
	p.copyRecords(20, p.next)
	p.check("widened", all, "parcels")

	// PyIceberg rewrites the file, in which the key of a header is then optional.
	for i, e := range all {
		if e.name != "clickhouse" {
			e.do(t, "delete", object{"table": "parcels", "partition": 0, "low": i, "high": i + 1})
			p.rows = slices.DeleteFunc(p.rows, func(row object) bool { return row["offset"] == i })
		}
	}
	p.check("deleted", all, "parcels")

	s := newShell(t, p.broker)
	if got := s.run("", "consume", "parcels", "--offset", "10", "--num", "1", "--json"); !strings.Contains(got, `"key":"n"`) {
		t.Errorf("the record at offset 10 is %s", got)
	}
	if report := p.tables(t, "verify", "parcels"); !strings.Contains(report, " 0 problems") {
		t.Errorf("tables verify printed:\n%s", report)
	}
}

// awaitAnswer waits until a query gives some rows, as CSV without its header.
func (s *shell) awaitAnswer(query, want string) (warnings string) {
	s.t.Helper()
	eventually(s.t, func() error {
		var out string
		out, warnings, _ = s.try("", "sql", "--csv", query)
		if _, rows, _ := strings.Cut(strings.TrimSpace(out), "\n"); rows != want {
			return fmt.Errorf("%s gives %q and says %q, want %q", query, rows, warnings, want)
		}
		return nil
	})
	return warnings
}

// expectAnswer is awaitAnswer for an answer that must be right at once.
func (s *shell) expectAnswer(query, want string) (warnings string) {
	s.t.Helper()
	out, warnings, _ := s.try("", "sql", "--csv", query)
	if _, rows, _ := strings.Cut(strings.TrimSpace(out), "\n"); rows != want {
		s.t.Errorf("%s gives %q and says %q, want %q", query, rows, warnings, want)
	}
	return warnings
}

func linesOf(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format+"\n", i+1)
	}
	return b.String()
}

func TestOddValuesOfAnAutoTableAreReportedOrMakeText(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker)

	for topic, table := range map[string]string{"queried": "queried", "copied": "korvet.copied"} {
		w.createTiered(topic, fromAnything)
		w.setCopying(t, topic, topic == "copied")
		sent := 0
		send := func(lines string) {
			s.run(lines, "produce", topic)
			sent += strings.Count(lines, "\n")
			if topic == "copied" {
				w.awaitEnd(topic, sent)
			}
		}
		query := "SELECT typeof(max(trip.km)), count(trip.km), max(trip.km) FROM " + table
		described := "SELECT column_type FROM (DESCRIBE SELECT trip.km FROM " + table + ")"

		send(`{"n":0,"trip":{"km":"far"}}` + "\n")
		s.expectAnswer(query, "VARCHAR,1,far")

		send(linesOf(1000, `{"n":1,"trip":{"km":%d}}`))
		s.expectAnswer(described, "BIGINT")
		if said := s.expectAnswer(query, ""); !strings.Contains(said, "are null in the column trip.km") {
			t.Errorf("%s: the query on the odd value's column says %q", topic, said)
		}
		if said := s.expectAnswer("SELECT sum(n) FROM "+table, "1000"); said != "" {
			t.Errorf("%s: a query on another column says %q", topic, said)
		}
		if list := s.run("", "tables", "misfits", topic); !strings.Contains(list, `trip.km  "far"  odd`) || strings.Count(list, "\n") != 2 {
			t.Errorf("%s: the misfits are\n%s", topic, list)
		}

		send(linesOf(20, `{"trip":{"km":"about %d"}}`))
		s.expectAnswer("SELECT typeof(any_value(trip.km)), count(trip.km) FROM "+table, "VARCHAR,1021")
		if said := s.expectAnswer(query, ""); !strings.Contains(said, "its numbers compare as text") {
			t.Errorf("%s: the query on the text says %q", topic, said)
		}
	}
}

func TestACompactedAutoTableHasTheLatestNestedValues(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker)
	w.createTiered("stock", fromAnything, "cleanup.policy=compact")
	send := func(key, value string) { s.run(value, "produce", "stock", "--key", key) }
	const query = "SELECT decode(_kafka_key), shelf.kg, len(moves) FROM %s ORDER BY 1"

	send("a", `{"shelf":{"kg":1},"moves":[]}`)
	send("b", `{"shelf":{"kg":2},"moves":[]}`)
	w.awaitEnd("stock", 2)

	w.setCopying(t, "stock", false)
	send("a", `{"shelf":{"kg":1.5},"moves":[{"on":"2026-01-31"}]}`)
	s.expectAnswer(fmt.Sprintf(query, "stock"), "a,1.5,1\nb,2.0,0")

	w.setCopying(t, "stock", true)
	s.awaitAnswer(fmt.Sprintf(query, "korvet.stock"), "a,1.5,1\nb,2.0,0")
}

func TestConvertListsTheChangesAndMakesThem(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker).with("TZ=UTC")
	lines := linesOf(100, `{"id":%d,"timestamp":"2026-03-01T18:30:00Z","user-id":7,"tags":["a","b"],"Amount":1}`) + `{"amount":5}` + "\n"
	const query = `SELECT count(*) FILTER ("timestamp" >= '2026-03-01 18:00'), sum(len(tags)), sum(amount), max("user-id"),
		max(_kafka_offset) FROM %s`

	for _, kind := range []string{"json", "raw"} {
		topic := "was_" + kind
		w.createTiered(topic, "remote.storage.iceberg.value.format="+kind, withoutPrefix, "remote.storage.iceberg.cluster.by=key")
		s.run(lines, "produce", topic)
		w.awaitEnd(topic, 101)

		preview := strings.Join(strings.Fields(s.run("", "tables", "convert", topic, "--dry-run")), " ")
		changes := map[string][]string{
			"json": {"NEW TYPE value_timestamp timestamptz timestamp - partition int _kafka_partition -"},
			"raw":  {"- - id long - - timestamp timestamptz", "offset long _kafka_offset -"},
		}
		for _, want := range changes[kind] {
			if !strings.Contains(preview, want) {
				t.Errorf("the preview for %s lacks %q: %s", kind, want, preview)
			}
		}
		s.expectAnswer(`SELECT max("offset") FROM `+topic, "100")

		s.run("", "tables", "convert", topic)
		if kind == "json" {
			s.expectAnswer(fmt.Sprintf(query, topic), "100,200,105,7,100")
		}
		s.awaitAnswer(fmt.Sprintf(query, "korvet."+topic), "100,200,105,7,100")
		if c := w.describeFiles(topic).Clustering; c.Column == "" || c.Warning != "" {
			t.Errorf("the topic is not clustered by the renamed column: %+v", c)
		}
		if again := s.run("", "tables", "convert", topic); !strings.Contains(again, "already") {
			t.Errorf("a second conversion says %q", again)
		}
	}
}

func TestHistoryWithoutValuesIsRenamedWidenedAndErased(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker).with("TZ=UTC")
	w.createTiered(visitsTopic, jsonWithHistory...)
	s.run(linesOf(20, `{"who":{"name":"guest-%d."},"at":"2026-03-01T18:30:00Z","n":1}`), "produce", visitsTopic)
	w.awaitEnd(visitsTopic, 20)
	w.dropValues(inspect.HistoryValues{Dropped: 20})

	const query = `SELECT count(*), count(who.name), max(hour("at")), sum(n), sum(octet_length(_kafka_value)) FROM korvet.visits`
	s.run("", "tables", "convert", visitsTopic)
	s.awaitAnswer(query, "20,20,18,20,0")

	// This record loses its value too, after it has widened a column and added a nested field.
	s.run(`{"who":{"name":"late","age":30},"at":"2026-03-01T19:30:00Z","n":0.5}`, "produce", visitsTopic)
	s.awaitAnswer(query, "21,21,19,20.5,0")
	s.expectAnswer("SELECT who.name FROM visits WHERE who.age = 30", "late")

	erase := []string{"tables", "erase", visitsTopic, "--search", "guest-7.", "--grace", "0", "--redis-uri", "redis://" + w.broker.RedisAddr}
	if out, problems, status := s.try("", append(erase, w.args...)...); status == 0 {
		t.Errorf("the erasure misses the row without a value: %s%s", out, problems)
	}
	s.run("", "sql", "DELETE FROM korvet.visits WHERE who.name = 'guest-7.'")
	s.run("", append(erase, w.args...)...)
	s.expectAnswer(query, "20,20,19,19.5,0")
}

// A table of this size is backfilled in the background, while its topic gets more records.
func TestALargeTableIsConvertedAndWidenedInTheBackground(t *testing.T) {
	t.Parallel()
	const rows = 260_000
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker).with("TZ=UTC")
	w.createTiered("rides")
	s.run(linesOf(rows, `{"on":"2026-03-01","trip":{"km":%d},"stops":[]}`), "produce", "rides")
	w.awaitEnd("rides", rows)

	// Until the table has settled, a live answer must be right, or come with a warning.
	settles := func(query, want string) {
		for _, table := range []string{"rides", "korvet.rides"} {
			eventually(t, func() error {
				out, said, status := s.try("", "sql", "--csv", query+" FROM "+table)
				_, got, _ := strings.Cut(strings.TrimSpace(out), "\n")
				if got != want && table == "rides" && !strings.Contains(said, "in the table of rides") {
					t.Errorf("%s gives %q with status %d, and no warning but %q; want %s", query, got, status, said, want)
				}
				if got != want || said != "" {
					return fmt.Errorf("%s on %s gives %q and says %q, want %q", query, table, got, said, want)
				}
				return nil
			})
		}
	}

	s.run("", "tables", "convert", "rides")
	s.awaitAnswer("SELECT count(*) FROM (DESCRIBE rides) WHERE column_name = 'trip'", "1")
	settles(`SELECT count(*) FILTER ("on" >= '2026-03-01 00:00'), count(trip.km), sum(len(stops))`, "260000,260000,0")

	s.run(`{"trip":{"km":0.5},"stops":[7]}`, "produce", "rides")
	settles("SELECT min(trip.km), count(trip.km), count(stops), max(stops[1]) + 1", "0.5,260001,260001,8")
	s.awaitAnswer(`SELECT string_agg(column_name, ' ') FROM (DESCRIBE korvet.rides) WHERE column_name NOT LIKE '_kafka_%'`, "on trip stops")
}
