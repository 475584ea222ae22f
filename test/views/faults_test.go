package views

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// refresherOf returns the broker that refreshes a view, and the user at the other one of two.
func (u *user) refresherOf(name string) (refresher *harness.Broker, other *user) {
	u.t.Helper()
	u.run("REFRESH MATERIALIZED VIEW " + name)
	id := *u.state(name).Broker
	return u.cluster.Brokers[id], u.at(u.cluster.Brokers[1-id])
}

func TestAnotherBrokerTakesAViewOver(t *testing.T) {
	u := start(t, harness.Profile{Brokers: 2})
	u.createTable("orders", 4)
	u.produce("orders", order(1, "10:00", "DE", "1"))
	u.run(createRevenue)

	first, u := u.refresherOf("revenue")
	first.Kill9()
	u.produce("orders", order(2, "10:00", "DE", "2"))
	u.await("10 DE 3", readRevenue)
	first.Restart()

	// A broker that was only paused still remembers the old rows when it goes on.
	program.Await(t, func() error {
		if refresher, _ := u.refresherOf("revenue"); refresher != first {
			return errors.New("the view has not returned to its broker")
		}
		return nil
	})
	first.Pause()
	program.Await(t, func() error {
		if broker := u.state("revenue").Broker; broker == nil || u.cluster.Brokers[*broker] == first {
			return errors.New("the view has not left its broker")
		}
		return nil
	})
	check(t, u.call("/topics/orders/records", json.RawMessage(order(3, "11:00", "FR", "4")), new(any)))
	u.await("10 DE 3; 11 FR 4", readRevenue)
	first.Resume()

	u.produce("orders", order(4, "11:00", "FR", "8"))
	u.await("10 DE 3; 11 FR 12", readRevenue)
	u.awaitError("revenue", "")
}

func TestABrokerWithoutSQLLeavesTheViewsToOthers(t *testing.T) {
	turnOffSQL := func(id int) []string {
		if id == 0 {
			return nil
		}
		return []string{"--korvet.sql.enabled=false"}
	}
	u := start(t, harness.Profile{Brokers: 3, BrokerArgs: turnOffSQL})
	for i := range 4 {
		u.run(fmt.Sprintf("CREATE MATERIALIZED VIEW v%d AS SELECT %[1]d AS n", i))
		u.expect(fmt.Sprint(i), fmt.Sprint("FROM v", i))
	}
}

func TestAViewIsComputedAgainAfterRedisIsLost(t *testing.T) {
	u := start(t, harness.Profile{Args: []string{"--korvet.storage.worker.tick-interval=200ms"}})
	u.createTable("orders", 1, "remote.storage.iceberg.target.lag.ms=1000")
	u.produce("orders", order(1, "10:00", "DE", "1"))
	u.run(createRevenue, "CREATE VIEW totals AS SELECT sum(total) FROM revenue")
	u.await("1", "SELECT count(*) FROM korvet.orders")
	empty := redistest.Start(t)
	storeSettings := slices.DeleteFunc(slices.Clone(u.cluster.Settings), func(s string) bool { return !strings.Contains(s, ".remote.") })
	program.Await(t, func() error {
		plan := harness.Command(t, append([]string{"recover", "--dry-run", "--redis-uri", empty.URI()}, storeSettings...)...)
		if !strings.Contains(plan, "views: 2 in the recovery file") {
			return fmt.Errorf("the recovery file lacks the views:\n%s", plan)
		}
		return nil
	})

	// The view has this order, but no table does.
	u.alter("orders", "remote.log.copy.disable", "true")
	u.produce("orders", order(2, "11:00", "DE", "2"))
	u.await("3", "FROM totals")

	u.cluster.LoseRedis()
	u.cluster.AwaitHalted()
	u.cluster.Recover()
	u.cluster.AwaitReady()
	u.await("1", "FROM totals")
	u.kafka = u.client()
	u.produce("orders", order(3, "12:00", "DE", "4"))
	u.await("10 DE 1; 12 DE 4", readRevenue)
}

func TestAFailingViewSaysSoOnceItIsOverdue(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 1)
	u.produce("orders", order(1, "10:00", "DE", "1"))
	u.run("CREATE MATERIALIZED VIEW inverse WITH (key = 'country', refresh = '1s', gauges = 'x') AS SELECT country, 1 / sum(total) AS x "+
		"FROM orders GROUP BY 1", "CREATE MATERIALIZED VIEW copy AS FROM inverse", "CREATE MATERIALIZED VIEW idle AS SELECT 1 AS n")
	awaitMetrics := func(lines ...string) {
		t.Helper()
		program.Await(t, func() error {
			_, page := u.broker.Get("/metrics")
			for _, line := range lines {
				if !strings.Contains(page, "\n"+line+"\n") {
					return fmt.Errorf("the metrics lack %s", line)
				}
			}
			return nil
		})
	}
	awaitMetrics(`korvet_view_value{column="x",country="DE",view="inverse"} 1`, `korvet_view_overdue{view="inverse"} 0`)

	u.produce("orders", order(2, "10:00", "DE", "-1"))
	u.awaitError("inverse", "NaN or an infinity")
	awaitMetrics(`korvet_view_overdue{view="inverse"} 1`, `korvet_view_failing{view="inverse"} 1`, `korvet_view_overdue{view="idle"} 0`)
	for _, name := range []string{"inverse", "copy"} {
		table, err := u.query("FROM " + name)
		check(t, err)
		warnings := fmt.Sprint(table.Warnings)
		if text(table) != "DE 1.0" || !strings.Contains(warnings, "inverse is overdue") || !strings.Contains(warnings, "NaN") {
			t.Errorf("%s gives %s with the warnings %s", name, text(table), warnings)
		}
	}

	u.produce("orders", order(3, "10:00", "DE", "4"))
	u.run("REFRESH MATERIALIZED VIEW inverse")
	if table, err := u.query("FROM inverse"); err != nil || len(table.Warnings) > 0 {
		t.Errorf("got %v and the warnings %q", err, table.Warnings)
	}
	awaitMetrics(`korvet_view_value{column="x",country="DE",view="inverse"} 0.25`, `korvet_view_failing{view="inverse"} 0`)
}
