package console

import (
	"encoding/json"
	"fmt"
	"net"
	"testing"

	"github.com/korvet-io/korvet/test/faults/cut"
	"github.com/korvet-io/korvet/test/harness"
)

func TestASharedResultIsCurrentAndNeedsItsReadersRights(t *testing.T) {
	admin, alice, _ := startWithACLs(t, 1, withDuckDB(t)...)
	admin.createTableWith("orders", `{"price":1}`)
	admin.createTableWith("salaries", `{"amount":7}`)

	total := postQuery("SELECT sum(price) FROM orders")
	alice.await(total, `"rows":[["1"]]`)
	for want := 2; want < 6; want++ {
		admin.expect(`POST /topics/orders/messages {"value":"{\"price\":1}"}`, 200)
		for _, viewer := range []api{admin, alice, alice} {
			viewer.expect(total, 200, fmt.Sprintf(`"rows":[["%d"]]`, want))
		}
	}

	for _, query := range []string{"FROM salaries", "SHOW TABLES", "SELECT table_name FROM information_schema.tables"} {
		known := admin.expect(postQuery(query), 200)
		if _, got := alice.send(postQuery(query)); rowsOf(got) == rowsOf(known) {
			t.Errorf("%s gives alice the administrator's result: %s", query, got)
		}
	}
}

func TestARepeatedListingHasNewColumnsAndNoneOfHiddenTables(t *testing.T) {
	admin, alice, _ := startWithACLs(t, 1, withDuckDB(t)...)
	admin.createTableWith("orders", `{"c_price":1}`)
	admin.createTableWith("salaries", `{"c_amount":7}`)

	listing := postQuery("SELECT string_agg(column_name, ' ' ORDER BY column_name) FROM information_schema.columns " +
		"WHERE table_schema = 'korvet_live' AND starts_with(column_name, 'c_')")
	for range 2 {
		admin.expect(listing, 200, `[["c_amount c_price"]]`)
	}
	alice.await(listing, `[["c_price"]]`)

	admin.expect(`POST /topics/orders/messages {"value":"{\"c_tax\":1}"}`, 200)
	admin.expect(listing, 200, `[["c_amount c_price c_tax"]]`)

	admin.expect("DELETE /topics/salaries", 200)
	admin.await(`POST /topics {"topic":"salaries","configs":{"remote.storage.enable":"true"}}`, "salaries")
	admin.expect(listing, 200, `[["c_price c_tax"]]`)
}

func TestQueriesOfACompactedTableWriteNoFiles(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true, Args: append(withDuckDB(t), quickTicks)})
	a.expect(`POST /topics {"topic":"stock","partitions":3,"configs":{"cleanup.policy":"compact","remote.storage.enable":"true",`+
		`"remote.storage.iceberg.value.format":"json","remote.storage.iceberg.target.lag.ms":"1000"}}`, 200)
	set := func(key, amount int) {
		a.expect(fmt.Sprintf(`POST /topics/stock/messages {"key":"k%d","value":"{\"amount\":%d}"}`, key, amount), 200)
	}

	// The copied table gets a delete file, and the tail then hides further rows of the table and of itself.
	for key := range 30 {
		set(key, 1)
	}
	a.await(postQuery("SELECT sum(amount) FROM korvet.stock"), `[["30"]]`)
	set(0, 101)
	a.await(postQuery("SELECT sum(amount) FROM korvet.stock"), `[["130"]]`)
	a.expect(`PATCH /topics/stock {"configs":{"remote.storage.iceberg.target.lag.ms":"86400000"}}`, 200)

	for n := 1; n <= 20; n++ {
		set(1+n%2, 1+n)
		want := 130 + n + (n - 1)
		a.expect(postQuery("SELECT count(*), sum(amount) FROM stock"), 200, fmt.Sprintf(`[["30","%d"]]`, want))
		a.expect(postQuery("SELECT count(*) FROM stock"), 200, `[["30"]]`)
		a.expect(postQuery(fmt.Sprintf("SELECT amount FROM stock WHERE _kafka_key = 'k%d'", 1+n%2)), 200, fmt.Sprintf(`[["%d"]]`, 1+n))
	}
	if files := p.Metric("korvet_catalog_live_written_files_total"); files > 0 {
		t.Errorf("%v files were written", files)
	}
}

func TestAQueryNamesTheStoreThatIsDown(t *testing.T) {
	var store *cut.Proxy
	var upstream string
	p, a := start(t, harness.Profile{Args: withDuckDB(t), S3Proxy: func(address string) string {
		var err error
		upstream = address
		store, err = cut.Start(address, 1)
		check(t, err)
		t.Cleanup(store.Close)
		return store.Addr()
	}})
	a.createTableWith("trips", `{"id":1}`)
	a.expect(postQuery("SELECT count(*) FROM trips"), 200, `[["1"]]`)

	silent, err := net.Listen("tcp", "127.0.0.1:0") // It takes connections, and never answers.
	check(t, err)
	defer silent.Close()
	store.SetUpstream(silent.Addr().String())
	store.CutAll()
	for _, table := range []string{"trips", "korvet.trips", "information_schema.columns"} {
		a.expect(postQuery("SELECT count(*) FROM "+table), 503, "does not answer", p.S3.Location())
	}

	store.SetUpstream(upstream)
	store.CutAll()
	a.await(postQuery("SELECT count(*) FROM trips"), `[["1"]]`)
}

// rowsOf returns the rows in a response of the query API, or "" for an error.
func rowsOf(body string) string {
	var result struct{ Rows json.RawMessage }
	_ = json.Unmarshal([]byte(body), &result)
	return string(result.Rows)
}
