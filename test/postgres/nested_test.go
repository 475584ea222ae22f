package postgres

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/bench/proc"
)

// readsRecords reports whether a query's plan has the raw value.
func (c client) readsRecords(query string) bool {
	return strings.Contains(c.answer("EXPLAIN "+query, pgx.QueryExecModeSimpleProtocol), "_kafka_value")
}

func TestAFieldStandsInForTheRecordsOnlyWhileItIsVerbatim(t *testing.T) {
	t.Parallel()
	p := start(t)
	producer := kafka(t, p)
	createTable(t, producer, "visits", `{"from":{"city":"Rome","zip":100},"to":{"city":"Oslo","zip":200}}`)
	c := connect(t, urlOf(t, p.Brokers[0]))

	const query = `SELECT "from"->>'city', "to"->>'city', ("to"->>'zip')::int FROM %s ORDER BY _kafka_offset`
	c.expect("[[Rome Oslo 200]]", fmt.Sprintf(query, "visits"))
	if c.readsRecords(fmt.Sprintf(query, "visits")) {
		t.Error("the query reads the records, although the fields have their values")
	}

	// City fills the field city, and "300" the field zip.
	produce(t, producer, "visits", `{"from":{"City":"Bern","zip":101},"to":{"city":"Nice","zip":"300"}}`)
	const want = "[[Rome Oslo 200] [<nil> Nice 300]]"
	c.expect(want, fmt.Sprintf(query, "visits"))
	redistest.Eventually(t, "the copy", func() bool { return c.answer("SELECT count(*) FROM copied.visits") == "[[2]]" })

	for _, table := range []string{"visits", "copied.visits"} {
		c.expect(want, fmt.Sprintf(query, table))
		c.expect(`[[Bern "300"]]`, `SELECT "from"->>'City', ("to"->'zip')::text FROM `+table+" WHERE _kafka_offset = 1")
		if c.readsRecords(`SELECT "to"->>'city' FROM ` + table) {
			t.Errorf("%s: a field has lost its standing for another's value", table)
		}
	}
}

func TestDescribingAStatementStartsNoProcess(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	t.Parallel()
	p := start(t)
	createTable(t, kafka(t, p), "orders", `{"id":1,"buyer":{"name":"kim"}}`)
	c := connect(t, urlOf(t, p.Brokers[0]))

	described, err := c.PgConn().Prepare(t.Context(), "", "SELECT id / 2.0, buyer FROM orders WHERE id = $1", nil)
	check(t, err)
	if got := fmt.Sprint(described.ParamOIDs, described.Fields[0].DataTypeOID, described.Fields[1].DataTypeOID); got != "[20] 1700 3802" {
		t.Errorf("the types are %s", got)
	}
	if processes, err := proc.CountChildren(p.Brokers[0].Pid()); processes != 0 || err != nil {
		t.Errorf("there are %d processes: %v", processes, err)
	}
}
