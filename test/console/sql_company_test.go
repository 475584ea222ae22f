package console

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const endlessQuery = "SELECT count(*) FROM range(1e18::BIGINT)"

func withDuckDB(t *testing.T, args ...string) []string {
	return append(args, "--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir="+harness.InstalledDuckDB(t))
}

// startQuery runs a query in the background, and returns where its status and body will be.
func (a api) startQuery(query string) <-chan string {
	body, _ := json.Marshal(map[string]string{"query": query})
	request, err := http.NewRequestWithContext(a.t.Context(), http.MethodPost, a.broker.URL("/api/v1/sql"), strings.NewReader(string(body)))
	check(a.t, err)
	request.Header.Set("Content-Type", "application/json")
	if a.user != "" {
		request.SetBasicAuth(a.user, password)
	}

	ended := make(chan string, 1)
	go func() {
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			ended <- err.Error()
			return
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		ended <- fmt.Sprint(response.StatusCode, " ", string(text))
	}()
	return ended
}

func (a api) queries() []result.Running {
	var list struct{ Queries []result.Running }
	check(a.t, json.Unmarshal([]byte(a.expect("GET /sql/queries", 200)), &list))
	return list.Queries
}

func TestAnAdministratorStopsAQueryOnAnotherBroker(t *testing.T) {
	p, _ := start(t, harness.Profile{Brokers: 2, FileTier: true, Args: withDuckDB(t,
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")})
	admin := api{t, p.Brokers[0], "admin"}
	guest, other := api{t, p.Brokers[1], "guest"}, api{t, p.Brokers[1], "other"}
	for _, a := range []api{admin, guest, other} {
		harness.CreateUser(t, p.Redis, a.user, password)
		a.await("GET /topics", `"topics"`)
	}

	// The quota is known once the first query is paused. The guest's other queries take every slot that they can get.
	admin.expect(`PATCH /quotas?user=guest {"limits":{"request_percentage":"1"}}`, 200)
	first := guest.startQuery(endlessQuery + " -- first")
	admin.await("GET /sql/queries", `"state":"throttled"`)
	for range 4 {
		guest.startQuery(endlessQuery)
	}
	redistest.Eventually(t, "three queries run and two wait", func() bool {
		list := admin.expect("GET /sql/queries", 200)
		return strings.Count(list, `"state"`) == 5 && strings.Count(list, `"state":"waiting"`) == 2
	})
	other.expect(postQuery("SELECT 42"), 200, "[[42]]")

	all := admin.queries()
	if len(all) != 5 || all[0].User != "User:guest" || all[0].Broker != 1 || !strings.HasSuffix(all[0].Query, "-- first") {
		t.Fatalf("the administrator sees %+v", all)
	}
	if own, others := guest.queries(), other.queries(); len(own) != 5 || len(others) != 0 {
		t.Errorf("the guest sees %d queries, and another user %d", len(own), len(others))
	}

	stop := "DELETE /sql/queries/" + all[0].ID
	other.expect(stop, 404)
	admin.expect(stop, 200, "-- first")
	if got := <-first; !strings.HasPrefix(got, "409 ") || !strings.Contains(got, "stopped by User:admin") {
		t.Errorf("the stopped query got %s", got)
	}
	admin.expect(stop, 404, "may have ended")

	p.Brokers[1].Pause()
	admin.expect("GET /sql/queries", 200, "do not respond")
	p.Brokers[1].Resume()
}

func TestAStreamIsWholeOrBreaksItsConnection(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true, Args: withDuckDB(t)})
	a.createTableWith("trips", `{"city":"Rome"}`, `{"city":"Oslo"}`)

	const all = `"query":"SELECT city, range FROM trips, range(300000) WHERE city = $city ORDER BY 2","params":{"city":"Oslo"}`
	csv := a.expect(`POST /sql {`+all+`,"format":"csv","stream":true}`, 200)
	if !strings.HasPrefix(csv, "city,range\nOslo,0\n") || !strings.HasSuffix(csv, "\nOslo,299999\n") || strings.Count(csv, "\n") != 300_001 {
		t.Errorf("the CSV has %d lines", strings.Count(csv, "\n"))
	}
	if file := a.expect(`POST /sql {`+all+`,"format":"parquet"}`, 200); !strings.HasSuffix(file, "PAR1") {
		t.Error("the Parquet file has no footer")
	}
	a.expect(`POST /sql {"query":"FROM missing","format":"parquet"}`, 400, "does not exist")
	a.expect(`POST /sql {"query":"SELECT 1","stream":true}`, 400, "csv or parquet")
	a.expect(`POST /sql {"query":"SELECT 1","format":"parquet","max_rows":1}`, 400, "LIMIT")

	const late = `{"query":"SELECT if(range = 599999, error('late'), md5(range::VARCHAR)) FROM range(600000)","stream":true,"format":%q}`
	for format, end := range map[string]string{"csv": "\n\"the result is incomplete: Invalid Input Error: late\n", "parquet": ""} {
		response, err := http.Post(p.Brokers[0].URL("/api/v1/sql"), "application/json", strings.NewReader(fmt.Sprintf(late, format)))
		check(t, err)
		body, err := io.ReadAll(response.Body)
		check(t, response.Body.Close())
		if !errors.Is(err, io.ErrUnexpectedEOF) || !strings.HasSuffix(string(body), end) || strings.HasSuffix(string(body), "PAR1") {
			t.Errorf("%s: a late error gives %v after %d bytes", format, err, len(body))
		}
	}

	conn, err := net.Dial("tcp", strings.TrimPrefix(p.Brokers[0].URL(""), "http://"))
	check(t, err)
	defer conn.Close()
	body := fmt.Sprintf(late, "csv")
	fmt.Fprintf(conn, "POST /api/v1/sql HTTP/1.0\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	if status, _ := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(status, " 505 ") {
		t.Errorf("a stream over HTTP/1.0 gets %s", status)
	}
}

func TestSpilledFilesAreRemovedAfterACrash(t *testing.T) {
	dir := t.TempDir()
	p, a := start(t, harness.Profile{FileTier: true, Args: withDuckDB(t, "--korvet.sql.spill-dir="+dir)})
	a.startQuery("SELECT count(DISTINCT range || repeat('x', 1000)) FROM range(1e18::BIGINT)")
	redistest.Eventually(t, "the query spills", func() bool {
		time.Sleep(200 * time.Millisecond) // Scraping without a pause starves the query, which has a lower priority.
		return p.Metric("korvet_sql_spill_bytes") > 0
	})

	p.Brokers[0].Kill9()
	if files, _ := filepath.Glob(dir + "/*/*"); len(files) == 0 {
		t.Fatal("the crash has left no file")
	}
	p.Brokers[0].Restart()
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("%v are left: %v", left, err)
	}
}

func TestColumnsAreListedForTheTablesThatTheCallerMayRead(t *testing.T) {
	admin, alice, _ := startWithACLs(t, 1, withDuckDB(t)...)
	admin.createTableWith("orders", `{"price":1}`)
	admin.createTableWith("salaries", `{"amount":7}`)

	listed := postQuery("SELECT table_name, column_name, data_type FROM information_schema.columns " +
		"WHERE table_schema = 'korvet_live' AND column_name IN ('price', 'amount', '__') ORDER BY 1")
	admin.expect(listed, 200, `"rows":[["orders","price","BIGINT"],["salaries","amount","BIGINT"]]`, `"warnings":[]`)
	alice.await(listed, `"rows":[["orders","price","BIGINT"]],"truncated":false,"warnings":[]`)
	alice.expect(postQuery("SHOW ALL TABLES"), 200, `"price"`)
}

func TestAQuerySeesWholeTransactions(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 2, FileTier: true, Args: withDuckDB(t)})
	a.createTableWith("debits", `{"amount":0}`)
	a.createTableWith("credits", `{"amount":0}`)
	client := kafka(t, p, kgo.TransactionalID("transfers"))

	transfer := func(partition int32) error {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		sent := client.ProduceSync(t.Context(),
			&kgo.Record{Topic: "debits", Partition: partition, Value: []byte(`{"amount":-1}`)},
			&kgo.Record{Topic: "credits", Partition: (partition + 1) % 3, Value: []byte(`{"amount":1}`)})
		return errors.Join(sent.FirstErr(), client.EndTransaction(t.Context(), kgo.TryCommit))
	}

	// Each query runs while a few transactions are committed, one after another.
	total := postQuery("SELECT sum(amount), count(*) FROM (SELECT amount FROM debits UNION ALL SELECT amount FROM credits)")
	const rounds, transfers = 20, 3
	for range rounds {
		committed := make(chan error, 1)
		go func() {
			var errs []error
			for partition := range int32(transfers) {
				errs = append(errs, transfer(partition))
			}
			committed <- errors.Join(errs...)
		}()

		body := a.expect(total, 200)
		if !strings.Contains(body, `"rows":[["0",`) && !strings.Contains(body, "only a part of a transaction") {
			t.Errorf("a query has seen a part of a transaction: %s", body)
		}
		check(t, <-committed)
	}
	a.await(total, fmt.Sprintf(`"rows":[["0","%d"]],"truncated":false,"warnings":[]`, 2+2*rounds*transfers))
}
