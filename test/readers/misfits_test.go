package readers_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// misfits returns what korvet tables misfits gets from the broker, one entry on each line.
func (s *shell) misfits(b *harness.Broker, topic string, flags ...string) string {
	s.t.Helper()
	var found struct {
		Misfits []struct {
			Partition, Offset     int
			Column, Value, Reason string
		}
	}
	out := s.run("", append([]string{"tables", "misfits", topic, "--json", "-b", b.Addr}, flags...)...)
	if err := json.Unmarshal([]byte(out), &found); err != nil {
		s.t.Fatal(err)
	}

	var lines []string
	for _, m := range found.Misfits {
		lines = append(lines, fmt.Sprintf("%d:%d %s=%s %s", m.Partition, m.Offset, m.Column, m.Value, m.Reason))
	}
	return strings.Join(lines, "\n")
}

func (s *shell) doctor(b *harness.Broker, settings ...string) string {
	out, _, _ := s.try("", append([]string{"doctor", "--redis-uri", "redis://" + b.RedisAddr,
		"--korvet.http.port=" + b.HTTPAddr[strings.LastIndex(b.HTTPAddr, ":")+1:]}, settings...)...)
	return out
}

func awaitLogged(t *testing.T, b *harness.Broker, text string) {
	t.Helper()
	eventually(t, func() error {
		if !strings.Contains(b.Logs(), text) {
			return fmt.Errorf("the log lacks %q", text)
		}
		return nil
	})
}

func TestOneOddRecordIsReportedAndCanBeUndone(t *testing.T) {
	t.Parallel()
	t.Run("copied", func(t *testing.T) {
		t.Parallel()
		w := newWorld(t, "file://"+t.TempDir(), "")
		oddRecords(t, w.broker, w.args, func() {
			w.setCopying(t, "trips", true)
			w.awaitCopiedTo(t, "trips", w.stableOffsets(t, "trips"))
		})
	})
	t.Run("default settings", func(t *testing.T) {
		t.Parallel()
		args := []string{"--korvet.storage.remote.path=file://" + t.TempDir()}
		oddRecords(t, harness.Start(t, harness.Options{Own: true, Args: args}), args, func() {})
	})
}

func oddRecords(t *testing.T, b *harness.Broker, args []string, settle func()) {
	s := newShell(t, b)
	s.run("", "topics", "create", "trips", "--partitions", "2", "--table", "json", "-c", "remote.storage.iceberg.columns=day:date",
		"-c", "remote.storage.iceberg.accepted.misfits=not_json")
	send := func(values ...string) {
		s.run(strings.Join(values, "\n"), "produce", "trips", "--partition", "1")
		settle()
	}
	expectMisfits := func(want string) {
		t.Helper()
		if got := s.misfits(b, "trips"); got != want {
			t.Errorf("misfits:\n%s\nwant:\n%s", got, want)
		}
	}
	const query = "SELECT max(km) AS a, count(km) AS b, typeof(max(day)) AS c FROM trips"
	expect := func(row, misfits string) {
		t.Helper()
		expectMisfits(misfits)
		if got := s.run("", "sql", "--csv", query); got != "a,b,c\n"+row+",DATE\n" {
			t.Errorf("the query gave %q, want %s", got, row)
		}
	}

	send(usual(10, `{"km":%d}`)...)
	expect("10,10", "")
	send(`{"km":""}`, `<km/>`)
	const missing, notJSON = `1:10 km="" missing` + "\n", "1:11 = not_json"
	expect("10,10", missing+notJSON)

	send(`{"km":5}`, `{"km":"far"}`)
	s.run("", "sql", "FROM trips")
	expectMisfits(missing + notJSON + "\n" + `1:13 km="far" odd`)
	s.expectFailure(1, `"far" at offset 13 of partition 1`, "sql", query)

	const report = "such as text among numbers, are null in the column km"
	page := must(http.Get(b.URL("/topics/trips/table")))(t)
	defer page.Body.Close()
	awaitLogged(t, b, report) // The page has requested the first copy, and the commands report only what is copied.
	diagnosis := s.doctor(b, args...)
	for _, text := range []string{diagnosis, string(must(io.ReadAll(page.Body))(t)), s.run("", "tables", "describe", "trips", "-b", b.Addr)} {
		if !strings.Contains(text, report) {
			t.Fatalf("no report in: %s", text)
		}
	}

	s.run("", strings.Fields(regexp.MustCompile(`to keep the type[^;]*, run: korvet ([^;]*)`).FindStringSubmatch(diagnosis)[1])...)
	expect("10,11", missing+notJSON+"\n"+`1:13 km="far" unconverted`)
	if got := s.misfits(b, "trips", "--reason", "not_json,unconverted", "--limit", "1"); got != notJSON {
		t.Errorf("the first of two reasons: %s", got)
	}
	if diagnosis := s.doctor(b, args...); strings.Contains(diagnosis, "column km") {
		t.Errorf("after the cure: %s", diagnosis)
	}
}

func TestMisfitsOfUncopiedRecordsAreThoseThatTheTableGets(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.storage.remote.path=file://" + t.TempDir()}})
	s := newShell(t, b)
	s.run("", "topics", "create", "trips", "--table", "json")
	s.run(`{"km":""}`+"\n"+`{"km":5}`, "produce", "trips")

	if got, want := s.misfits(b, "trips"), `0:0 km="" missing`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
