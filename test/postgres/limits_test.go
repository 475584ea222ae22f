package postgres

import (
	"fmt"
	"net/http"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/bench/proc"
)

// countRows returns how many of the numbers from 0 on have arrived in order, and the query's error.
func (c client) countRows(query string) (count int64, _ error) {
	rows, _ := c.Query(c.t.Context(), query)
	defer rows.Close()
	for rows.Next() {
		var n int64
		check(c.t, rows.Scan(&n, nil))
		if n != count {
			c.t.Fatalf("row %d is %d", count, n)
		}
		count++
	}
	return count, rows.Err()
}

func TestAResultIsWholeOrEndsWithAnError(t *testing.T) {
	c := connect(t, urlOf(t, start(t).Brokers[0]))

	// These are just within the API's limit on rows, beyond it, and beyond its limit on bytes by a little and by far.
	for rows, width := range map[int64]int{100_000: 1, 100_001: 1, 1_000_000: 1, 20_000: 1000, 40_000: 4000} {
		count, err := c.countRows(fmt.Sprintf(`SELECT i, repeat('"', %d) || i FROM generate_series(0, %d) t(i)`, width, rows-1))
		if count != rows || err != nil {
			t.Errorf("got %d of %d rows: %v", count, rows, err)
		}
	}

	count, err := c.countRows("SELECT i, 1 / (500000 - i) FROM generate_series(0, 999999) t(i)")
	if codeOf(err) != "22012" {
		t.Errorf("a late error: %d rows, and then %v", count, err)
	}
	c.expect("53200", "SELECT repeat('x', 20000000)")
	c.expect("[[1]]", "SELECT 1")
}

func TestAQueryCanBeStopped(t *testing.T) {
	b := start(t).Brokers[0]
	c := connect(t, urlOf(t, b))
	begin := func(c client) <-chan string {
		ended := make(chan string, 1)
		go func() { ended <- c.answer(endless, pgx.QueryExecModeExec) }()
		awaitMetric(t, b, "korvet_sql_running_queries", 1)
		return ended
	}

	_, err := c.Prepare(t.Context(), "endless", endless) // A description does not run it.
	check(t, err)

	ended := begin(c)
	check(t, c.PgConn().CancelRequest(t.Context()))
	if code := <-ended; code != "57014" {
		t.Errorf("after a cancel request: %s", code)
	}

	c.expect("[]", "SET statement_timeout = 100")
	c.expect("57014", endless)
	c.expect("[]", "RESET statement_timeout")

	ended = begin(c)
	check(t, c.PgConn().Conn().Close())
	<-ended
	awaitMetric(t, b, "korvet_sql_running_queries", 0)
	awaitMetric(t, b, "korvet_postgres_connections", 0)

	ended = begin(connect(t, urlOf(t, b)))
	b.Stop()
	if code := <-ended; code != "57P01" {
		t.Errorf("when the broker stops: %s", code)
	}
}

// exchange sends messages and a Sync, and returns the responses in short.
func (c client) exchange(messages ...pgproto3.FrontendMessage) string {
	c.t.Helper()
	frontend := c.PgConn().Frontend()
	for _, m := range append(messages, &pgproto3.Sync{}) {
		frontend.Send(m)
	}
	check(c.t, frontend.Flush())

	var responses []string
	for {
		response, err := frontend.Receive()
		check(c.t, err)
		switch r := response.(type) {
		case *pgproto3.ReadyForQuery:
			return strings.Join(responses, " ")
		case *pgproto3.DataRow:
			responses = append(responses, string(r.Values[0]))
		case *pgproto3.ErrorResponse:
			responses = append(responses, r.Code)
		default:
			responses = append(responses, strings.TrimPrefix(fmt.Sprintf("%T", r), "*pgproto3."))
		}
	}
}

func (c client) openPortal(name, query string) {
	c.t.Helper()
	got := c.exchange(&pgproto3.Parse{Query: query}, &pgproto3.Bind{DestinationPortal: name},
		&pgproto3.Describe{ObjectType: 'P', Name: name}, &pgproto3.Execute{Portal: name, MaxRows: 2})
	if want := "ParseComplete BindComplete RowDescription 0 1 PortalSuspended"; got != want {
		c.t.Fatalf("got %s, want %s", got, want)
	}
}

func TestPortalsLeaveTheOnlySlotFree(t *testing.T) {
	c := connect(t, urlOf(t, start(t, "--korvet.sql.max-concurrent=1", "--korvet.sql.max-bytes=1MB").Brokers[0]))
	c.expect("[]", "BEGIN")
	c.openPortal("short", "SELECT * FROM generate_series(0, 2)")
	c.openPortal("one", "SELECT i, i FROM generate_series(0, 999999) t(i)")
	c.openPortal("other", "SELECT i, i FROM generate_series(0, 999999) t(i)")

	c.expect("[[7]]", "SELECT 7")
	c.expect("[[2 2] [3 3]]", "FETCH 2 FROM one")
	if got := c.exchange(&pgproto3.Execute{Portal: "short"}, &pgproto3.Execute{Portal: "short"}); got != "2 CommandComplete CommandComplete" {
		t.Errorf("the rest of a portal: %s", got)
	}
	for name, want := range map[string]int64{"one": 999_996, "other": 999_998} {
		tag, err := c.Exec(t.Context(), "FETCH ALL FROM "+name)
		if tag.RowsAffected() != want || err != nil {
			t.Errorf("the rest of %s: %v, %v", name, tag, err)
		}
	}

	c.expect("[]", "COMMIT")
	c.expect("34000", "FETCH 2 FROM one")
}

// endlessRows is a query that keeps delivering rows, though too few to fill a disk.
const endlessRows = "SELECT i / 100, i FROM generate_series(0, 1000000000000000) t(i) WHERE i % 100 = 0"

func TestTheQueryOfAnOpenCursorCanBeStopped(t *testing.T) {
	b := start(t).Brokers[0]
	c := connect(t, urlOf(t, b))
	c.expect("[]", "BEGIN")
	c.openPortal("c", endlessRows)
	awaitMetric(t, b, "korvet_sql_running_queries", 1)

	_, list := b.Get("/api/v1/sql/queries")
	id := regexp.MustCompile(`"id":"(\w+)"`).FindStringSubmatch(list)[1]
	request, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, b.URL("/api/v1/sql/queries/"+id), nil)
	check(t, err)
	response, err := b.HTTPClient().Do(request)
	check(t, err)
	check(t, response.Body.Close())

	awaitMetric(t, b, "korvet_sql_running_queries", 0)
	c.expect("57014", "FETCH ALL FROM c")
}

func TestUnreadRowsAreLimitedOnTheDisk(t *testing.T) {
	b := start(t, "--korvet.sql.max-bytes=1MB", "--korvet.sql.spill-bytes=5MB").Brokers[0]
	c := connect(t, urlOf(t, b))
	c.expect("[]", "DECLARE large CURSOR WITH HOLD FOR "+endlessRows)
	_, err := c.Exec(t.Context(), "FETCH large")
	awaitMetric(t, b, "korvet_sql_running_queries", 0)

	if err == nil { // On a fast machine, the limit is reached before the first row is sent.
		_, err = c.Exec(t.Context(), "FETCH ALL FROM large")
	}
	contains(t, err, "korvet.sql.spill-bytes")
	c.expect("[[1]]", "SELECT 1")
}

func TestAPortalThatNobodyReadsTimesOut(t *testing.T) {
	b := start(t, "--korvet.sql.timeout=10s").Brokers[0]
	c := connect(t, urlOf(t, b))
	c.expect("[]", "DECLARE large CURSOR WITH HOLD FOR "+endlessRows)
	c.expect("[[0 0]]", "FETCH large")
	awaitMetric(t, b, "korvet_sql_running_queries", 0)

	_, err := c.Exec(t.Context(), "FETCH ALL FROM large")
	contains(t, err, "nobody has read its rows")
	c.expect("55000", "FETCH ALL FROM large")
}

func TestIdleConnectionsAreCheapAndLimited(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	const connections = 500
	b := start(t, fmt.Sprint("--korvet.postgres.max-connections=", connections)).Brokers[0]
	before, err := proc.Resident(b.Pid())
	check(t, err)

	var last client
	for range connections {
		last = connect(t, urlOf(t, b))
		last.expect("[]", "BEGIN")
		last.expect("[[UTC]]", "SHOW TimeZone")
	}
	after, err := proc.Resident(b.Pid())
	check(t, err)
	children, err := proc.CountChildren(b.Pid())
	check(t, err)
	t.Logf("%d connections take %.1f MB", connections, float64(after-before)/1e6)
	if after-before > 50e6 || children > 0 || b.Metric("korvet_postgres_connections") != connections {
		t.Errorf("the connections take %d bytes and %d processes", after-before, children)
	}

	if _, err = pgx.Connect(t.Context(), urlOf(t, b)); codeOf(err) != "53300" {
		t.Errorf("one more: %v", err)
	}
	check(t, last.Close(t.Context()))
	redistest.Eventually(t, "a free place", func() bool { return b.Metric("korvet_postgres_connections") < connections })
	connect(t, urlOf(t, b)).expect("[[1]]", "SELECT 1")
}
