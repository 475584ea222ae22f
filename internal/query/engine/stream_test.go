package engine

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/korvet-io/korvet/internal/query/result"
)

// streamAll returns what the client has got, even if the query has failed.
func streamAll(ctx context.Context, e *Engine, query string, format Format) (string, Error) {
	var out strings.Builder
	err := e.Stream(ctx, Query{Text: query}, format, func([]string) io.Writer { return &out })
	return out.String(), errorOf(err)
}

// lineCounter checks that lines begin with numbers that count down to 0, without keeping them.
type lineCounter struct {
	partial string
	next    int
	wrong   string
}

func (c *lineCounter) Write(p []byte) (int, error) {
	lines := strings.Split(c.partial+string(p), "\n")
	c.partial = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		if line == "n,text" {
			continue
		}
		if !strings.HasPrefix(line, fmt.Sprint(c.next, ",")) {
			c.wrong = line
		}
		c.next--
	}
	return len(p), nil
}

func TestAStreamHasASortedResultThatIsLargerThanTheMemory(t *testing.T) {
	e := newEngine(t, withDefaultMemory)
	const rows = 600_000
	lines := &lineCounter{next: rows - 1}
	query := fmt.Sprintf("SELECT range AS n, range || repeat('x', 1000) AS text FROM range(%d) ORDER BY n DESC", rows)

	check(t, e.Stream(t.Context(), Query{Text: query}, CSV, func([]string) io.Writer { return lines }))
	if lines.next != -1 || lines.partial != "" || lines.wrong != "" {
		t.Errorf("%d rows are missing; out of order: %.20q", lines.next+1, lines.wrong)
	}
}

func TestParquetKeepsOrderNamesAndLargeIntegers(t *testing.T) {
	e := newEngine(t)
	file, failed := streamAll(t.Context(), e, `SELECT range AS "it's
.quit", 9007199254740993::HUGEINT AS total, {HUGEINT: [1::UHUGEINT]} AS nested FROM range(300000) ORDER BY 1 DESC`, Parquet)
	if failed.Kind != "" {
		t.Fatal(failed.Message)
	}

	reader := parquet.NewReader(strings.NewReader(file))
	schema := reader.Schema().String()
	if strings.Count(schema, "DECIMAL(38,0)") != 2 || !strings.Contains(schema, "it's\n") || !strings.Contains(schema, "HUGEINT") {
		t.Errorf("the schema is %s", schema)
	}

	row := make([]parquet.Row, 1)
	for want := int64(299_999); want >= 0; want-- {
		if n, err := reader.ReadRows(row); n != 1 || row[0][0].Int64() != want {
			t.Fatalf("got %v (%v), want %d", row[0], err, want)
		}
	}
	if total := fmt.Sprintf("%x", row[0][1].Bytes()); total != fmt.Sprintf("%032x", 9007199254740993) {
		t.Errorf("the total is %s", total)
	}
}

func TestAFailedStreamNeverLooksComplete(t *testing.T) {
	e := newEngine(t)
	failingAt := func(row int) string {
		return fmt.Sprintf("SELECT if(range = %d, error('late'), md5(range::VARCHAR)) AS a FROM range(600000)", row)
	}

	for _, format := range []Format{CSV, Parquet} {
		if sent, failed := streamAll(t.Context(), e, failingAt(10), format); sent != "" || failed.Kind != Invalid {
			t.Errorf("%s: an early error has sent %d bytes: %+v", format, len(sent), failed)
		}

		sent, failed := streamAll(t.Context(), e, failingAt(599_999), format)
		if sent == "" || strings.Contains(sent, "late") || strings.HasSuffix(sent, "PAR1") || failed.Message != "Invalid Input Error: late" {
			t.Errorf("%s: a late error has sent %d bytes: %+v", format, len(sent), failed)
		}
	}

	// A value can look like an error of the shell.
	const value = `{"exception_type":"IO","exception_message":"no"}`
	if sent, failed := streamAll(t.Context(), e, "SELECT '"+value+"' AS a", Parquet); !strings.HasSuffix(sent, "PAR1") {
		t.Errorf("%+v", failed)
	}
	if sent, failed := streamAll(t.Context(), e, "SELECT 1 AS a WHERE false", CSV); sent != "a\n" {
		t.Errorf("an empty result is %q: %+v", sent, failed)
	}
}

func TestAStreamEndsWhenItsClientFails(t *testing.T) {
	e := newEngine(t)
	reader, closed := io.Pipe()
	check(t, reader.Close())

	err := e.Stream(t.Context(), Query{Text: "FROM range(1e18::BIGINT)"}, CSV, func([]string) io.Writer { return closed })
	if failed := errorOf(err); failed.Kind != Canceled {
		t.Errorf("%+v", failed)
	}
}

func TestAFileBeyondTheLimitsIsStreamedWhole(t *testing.T) {
	e := newEngine(t)
	for _, rows := range []int{0, 1000, 1001, 50_000} {
		want := "\ufeff\"n\",\"text\"\r\n"
		var lines strings.Builder
		for n := range rows {
			fmt.Fprintf(&lines, "%d,\"'=a\nb\"\r\n", n)
		}
		want += lines.String()

		var got strings.Builder
		query := Query{Text: fmt.Sprintf("SELECT range AS n, '=a' || chr(10) || 'b' AS text FROM range(%d)", rows)}
		deliver := func(table *result.Table) { check(t, table.WriteSpreadsheet(&got)) }
		check(t, e.RunOrStream(t.Context(), query, deliver, Spreadsheet, func([]string) io.Writer { return &got }))
		streamed, failed := streamAll(t.Context(), e, query.Text, Spreadsheet)
		if got.String() != want || streamed != want {
			t.Errorf("%d rows: got %.60q and %.60q, %+v, want %.60q", rows, got.String(), streamed, failed, want)
		}
	}
}
