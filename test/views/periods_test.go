package views

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
	"github.com/korvet-io/korvet/test/testseed"
)

const (
	byPeriods  = "only the periods"
	byHours    = "only the hours"
	everything = "everything when a source changes"
)

// shapes read the plain topic events, the compacted topic states with the same columns, and the compacted topic shops.
var shapes = []struct{ key, query, method string }{
	{"h, shop", "SELECT date_trunc('hour', seen) AS h, shop, count(DISTINCT id) AS n, sum(amount) AS s FROM events GROUP BY ALL", byPeriods},
	{"", "SELECT (seen AT TIME ZONE 'Asia/Kolkata')::DATE AS d, median(amount) AS m FROM states GROUP BY 1 HAVING count(*) % 2 = 0", byPeriods},
	{"h, name", "SELECT time_bucket(INTERVAL 90 MINUTE, e.seen) AS h, name, max(amount) AS m FROM korvet_live.events AS e " +
		"LEFT JOIN shops USING (shop) GROUP BY ALL", byPeriods},
	{"h", "SELECT date_trunc('hour', to_timestamp(ctx.seconds)) AS h, sum(i) AS s FROM large, unnest(items) u(i) GROUP BY 1", byPeriods},
	{"d", "SELECT coalesce(seen::DATE, DATE '2027-01-02') AS d, count(*) AS n FROM (SELECT seen FROM events UNION ALL " +
		"SELECT seen FROM states) GROUP BY 1", byPeriods},
	{"d", "SELECT h::DATE AS d, sum(s) AS s FROM shape_0 GROUP BY 1", byPeriods},
	{"id", "SELECT id, seen, amount FROM states WHERE amount > 20", byHours},
	{"", "SELECT seen, shop FROM events", byHours},
	{"h", "SELECT date_trunc('hour', seen) AS h, sum(amount) AS s FROM (SELECT DISTINCT ON (id) * FROM events " +
		"ORDER BY id, _kafka_partition, _kafka_offset DESC) GROUP BY 1", everything},
	{"d", "SELECT seen::DATE AS d, sum(count(*)) OVER (ORDER BY seen::DATE) AS running FROM events GROUP BY 1", everything},
	{"shop", "SELECT shop, count(*) AS n FROM events GROUP BY 1", everything},
}

// traffic makes random changes to the sources of shapes.
type traffic struct {
	*user
	*rand.Rand
}

func (r traffic) event(topic string) *kgo.Record {
	id, minutes := r.IntN(40), r.IntN(3*24*60)
	seen := fmt.Sprintf(`"2027-01-%02dT%02d:%02d:00Z"`, 1+minutes/1440, minutes/60%24, minutes%60)
	if r.IntN(10) == 0 {
		seen = "null"
	}
	value := fmt.Sprintf(`{"id":%d,"seen":%s,"shop":%d,"amount":%d,"items":[1,%[4]d],"ctx":{"seconds":%d}}`,
		id, seen, r.IntN(4), r.IntN(100), 1_800_000_000+60*minutes)
	return &kgo.Record{Topic: topic, Key: fmt.Append(nil, id), Value: []byte(value)}
}

func (r traffic) send(records ...*kgo.Record) {
	check(r.t, r.kafka.ProduceSync(r.t.Context(), records...).FirstErr())
}

func (r traffic) addEvents() {
	r.send(r.event("events"), r.event("events"), r.event("states"), r.event("states"))
}

func (r traffic) renameShop() {
	shop := r.IntN(3)
	r.send(&kgo.Record{Topic: "shops", Key: fmt.Append(nil, shop), Value: fmt.Appendf(nil, `{"shop":%d,"name":"s%d"}`, shop, r.IntN(3))})
}

func (r traffic) deleteState() {
	r.send(&kgo.Record{Topic: "states", Key: fmt.Append(nil, r.IntN(40))})
}

// deleteAndAdd leaves the table with about as many rows as before.
func (r traffic) deleteAndAdd() {
	r.deleteRows("events", fmt.Sprint("id % 20 = ", r.IntN(20)))
	r.addEvents()
}

func (r traffic) trim() {
	starts, err := r.admin().ListStartOffsets(r.t.Context(), "events")
	check(r.t, err)
	offsets := kadm.Offsets{}
	offsets.AddOffset("events", 0, starts["events"][0].Offset+2, -1)
	deleted, err := r.admin().DeleteRecords(r.t.Context(), offsets)
	check(r.t, err)
	check(r.t, deleted.Error())
}

func (r traffic) abort() {
	client := r.client(kgo.TransactionalID("aborted"))
	check(r.t, client.BeginTransaction())
	check(r.t, client.ProduceSync(r.t.Context(), r.event("events"), r.event("states")).FirstErr())
	check(r.t, client.EndTransaction(r.t.Context(), kgo.TryAbort))
}

func TestEveryShapeOfViewEqualsItsQuery(t *testing.T) {
	r := traffic{start(t, harness.Profile{}), rand.New(rand.NewPCG(testseed.First(), 0))}
	r.createTable("events", 3)
	r.createTable("states", 2, "cleanup.policy=compact")
	r.createTable("shops", 1, "cleanup.policy=compact")
	r.renameShop()
	for range 40 {
		r.addEvents()
	}

	r.run("CREATE VIEW large AS FROM events WHERE amount >= 10")
	for i, shape := range shapes {
		options := "refresh = '1d'"
		if shape.key != "" {
			options += ", key = '" + shape.key + "'"
		}
		r.run(fmt.Sprintf("CREATE MATERIALIZED VIEW shape_%d WITH (%s) AS %s", i, options, shape.query))
		if method := r.state(fmt.Sprint("shape_", i)).Method; !strings.Contains(method, shape.method) {
			t.Errorf("%s %s, want %q", shape.query, method, shape.method)
		}
	}

	changes := []func(){r.addEvents, r.renameShop, r.deleteState, r.deleteAndAdd, r.trim, r.abort, r.addEvents, r.addEvents}
	r.Shuffle(len(changes), func(a, b int) { changes[a], changes[b] = changes[b], changes[a] })
	for step, change := range changes {
		change()
		for i, shape := range shapes {
			name := fmt.Sprint("shape_", i)
			r.run("REFRESH MATERIALIZED VIEW " + name)
			want, err := r.query("FROM (" + shape.query + ") ORDER BY ALL")
			check(t, err)
			if err := r.compare(text(want), "FROM "+name+" ORDER BY ALL"); err != nil {
				t.Fatalf("after step %d: %v", step, err)
			}
			if rows := r.state(name).Rows; rows != int64(len(want.Rows)) {
				t.Fatalf("after step %d, %s reports %d rows of %d", step, name, rows, len(want.Rows))
			}
		}
	}
}

func TestAKeyCannotBeTakenFromAnotherPeriod(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 1)
	u.produce("orders", order(1, "10:00", "DE", "4"))
	u.run("CREATE MATERIALIZED VIEW latest WITH (key = 'order_id') AS SELECT order_id, placed_at FROM orders", "REFRESH MATERIALIZED VIEW latest")

	u.produce("orders", order(1, "15:00", "DE", "4"))
	u.expectError("several rows have the key 1", "REFRESH MATERIALIZED VIEW latest")
	u.expect("1 10", "SELECT order_id, hour(placed_at) FROM latest")
}

// expire lets retention remove all rows of orders.
func (u *user) expire() {
	u.t.Helper()
	u.alter("orders", "retention.ms", "1000")
	u.await("0", "SELECT count(*) FROM orders")
	u.alter("orders", "retention.ms", "-1")
}

func TestRecordsThatExpireBeforeTheirCopyCountAsExpired(t *testing.T) {
	u := start(t, harness.Profile{Args: []string{"--korvet.storage.worker.tick-interval=200ms"}})
	u.createTable("orders", 2, decimalTotals, "retention.ms=-1", "remote.storage.iceberg.retention.ms=-2", "remote.log.copy.disable=true")
	u.produce("orders", order(1, "10:05", "DE", "4700"), order(2, "10:20", "DE", "68.9"))
	u.run(createRevenue, "CREATE MATERIALIZED VIEW copy WITH (refresh = '1s') AS SELECT order_id, placed_at FROM orders")

	u.expire()
	u.run("REFRESH MATERIALIZED VIEW copy")
	u.expect("0", "SELECT count(*) FROM copy")

	u.produce("orders", order(3, "10:30", "DE", "10"), order(4, "12:00", "DE", "2"))
	const want = "10 DE 4768.90; 12 DE 2.00"
	u.run("REFRESH MATERIALIZED VIEW revenue")
	u.expect(want, readRevenue)

	u.alter("orders", "remote.log.copy.disable", "false")
	u.broker.Kill9()
	u.broker.Restart()
	u.run("REFRESH MATERIALIZED VIEW revenue")
	u.expect(want, readRevenue)
}

func TestAPeriodIsFinalOnceItsRowsExpire(t *testing.T) {
	u := start(t, harness.Profile{Args: []string{"--korvet.storage.worker.tick-interval=200ms"}})
	u.createTable("orders", 2, decimalTotals, "retention.ms=-1", "remote.storage.iceberg.retention.ms=-2", "segment.ms=1000")
	u.produce("orders", order(1, "10:05", "DE", "4700"), order(2, "10:20", "DE", "68.9"))
	u.run(createRevenue, "CREATE MATERIALIZED VIEW copy WITH (refresh = '1s') AS SELECT order_id, placed_at FROM orders")
	u.expire()

	u.produce("orders", order(3, "10:30", "DE", "10"), order(4, "10:30", "FR", "1"), order(5, "12:00", "DE", "2"))
	const want = "10 DE 4768.90; 12 DE 2.00"
	u.await(want, readRevenue)
	u.await("3; 4; 5", "SELECT order_id FROM copy ORDER BY 1")
	program.Await(t, func() error {
		table, err := u.query(readRevenue)
		if state := u.state("revenue"); err == nil && (state.FinalPeriods != 1 || !strings.Contains(fmt.Sprint(table.Warnings), "lacks 2 records")) {
			err = fmt.Errorf("got %+v and the warnings %q", state, table.Warnings)
		}
		return err
	})

	u.broker.Kill9()
	u.broker.Restart()
	u.run("REFRESH MATERIALIZED VIEW revenue")
	u.expect(want, readRevenue)

	const replace = "CREATE OR REPLACE MATERIALIZED VIEW revenue WITH (key = 'hour, country') AS "
	u.expectError("has final periods", replace+strings.Replace(revenueQuery, "AS total", "AS total, count(*) AS n", 1))
	u.expectError("has final periods", replace+strings.Replace(revenueQuery, "GROUP", "WHERE placed_at < now() GROUP", 1))
	u.run(replace + strings.Replace(revenueQuery, "sum(total)", "sum(total + 1)", 1))
	u.expect("10 DE 4768.90; 12 DE 3.00", readRevenue)
	u.expectError("has final periods", "ALTER MATERIALIZED VIEW revenue RENAME TO other")

	u.alter("orders", "remote.storage.iceberg.columns", "total:double")
	u.await("10 DE 4768.9; 12 DE 3.0", readRevenue)

	_, err := u.admin().DeleteTopic(t.Context(), "orders")
	check(t, err)
	u.createTable("orders", 1, decimalTotals)
	u.kafka = u.client()
	u.produce("orders", order(6, "10:00", "DE", "5"))
	u.expectError("has final periods", "REFRESH MATERIALIZED VIEW revenue")
	u.expect("10 DE 4768.9; 12 DE 3.0", readRevenue)
	u.await("6", "SELECT order_id FROM copy")

	u.run("DROP MATERIALIZED VIEW revenue", createRevenue)
	u.expect("10 DE 5.00", readRevenue)
}
