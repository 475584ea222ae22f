package views

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/tablefiles"
)

var quickErasures = []string{"--korvet.storage.worker.tick-interval=200ms", "--korvet.storage.remote.metadata-max-age=1s"}

// erase returns the views that were erased, and what remains as place/view.
func (u *user) erase(table string, flags ...string) string {
	u.t.Helper()
	args := slices.Concat([]string{"tables", "erase", table, "--grace=1s", "--json"}, flags, u.cluster.Settings)
	out, err := exec.CommandContext(u.t.Context(), harness.Binary(u.t), args...).Output()
	var report erasecommand.Report
	if json.Unmarshal(out, &report) != nil {
		failed, _ := errors.AsType[*exec.ExitError](err)
		u.t.Fatalf("%v: %s%s", err, out, failed.Stderr)
	}

	var remaining []string
	for _, left := range report.Remaining {
		remaining = append(remaining, left.Place+"/"+left.View)
	}
	if report.Complete != (len(remaining) == 0) {
		u.t.Errorf("the report contradicts itself: %s", out)
	}
	return fmt.Sprint(report.Views, remaining)
}

func (u *user) storeDir() string {
	for _, setting := range u.cluster.Settings {
		if dir, isStore := strings.CutPrefix(setting, "--korvet.storage.remote.path=file://"); isStore {
			return dir
		}
	}
	u.t.Fatal("the cluster has no directory for its tables")
	return ""
}

func purchase(email, at string) string {
	return fmt.Sprintf(`{"email":%q,"placed_at":"2027-01-09T%s:00Z"}`, email, at)
}

func TestAnErasureReachesEveryDerivedTopic(t *testing.T) {
	const ann = "ann@example.com"
	u := start(t, harness.Profile{Args: quickErasures})
	u.createTable("orders", 2)
	u.produce("orders", purchase(ann, "10:00"), purchase("bob@example.com", "10:30"))
	u.run(
		"CREATE VIEW buyers AS SELECT email AS buyer, placed_at FROM orders",
		"CREATE MATERIALIZED VIEW copy WITH (refresh = '1d') AS FROM buyers",
		"CREATE MATERIALIZED VIEW firsts WITH (key = 'day', refresh = '1d') AS SELECT placed_at::DATE AS day, min(buyer) AS buyer FROM copy GROUP BY 1",
		"CREATE MATERIALIZED VIEW former AS FROM copy",
		"CREATE OR REPLACE MATERIALIZED VIEW former AS SELECT 1 AS n",
		"CREATE MATERIALIZED VIEW unrelated AS SELECT 1 AS n",
	)

	u.deleteRows("orders", "email = '"+ann+"'")
	if got := u.erase("orders", "--search="+ann); got != "[copy firsts former] []" {
		t.Errorf("the erasure reports %s", got)
	}
	u.expect("bob@example.com", "SELECT buyer FROM firsts")
	for _, dir := range []string{u.storeDir(), u.cluster.Redis.Dir()} {
		check(t, tablefiles.Search(dir, []byte(ann)))
	}
}

func TestAnErasureReportsTheViewsThatItCannotClean(t *testing.T) {
	const ann = "ann@example.com"
	u := start(t, harness.Profile{Args: quickErasures})
	u.createTable("orders", 1, "retention.ms=-1", "remote.storage.iceberg.retention.ms=-2", "segment.ms=1000")
	u.produce("orders", purchase(ann, "10:00"), purchase("bob@example.com", "10:30"))
	u.run("CREATE MATERIALIZED VIEW hourly AS SELECT date_trunc('hour', placed_at) AS hour, email AS buyer FROM orders GROUP BY ALL")
	u.expire()
	u.produce("orders", purchase(ann, "12:00"))
	u.run("REFRESH MATERIALIZED VIEW hourly") // The deletion of that hour's row leaves a tombstone, which only a search checks.
	u.run("CREATE MATERIALIZED VIEW failing AS SELECT max(email) AS email, 1 / count(*) AS share FROM orders")

	u.deleteRows("orders", "email = '"+ann+"'")
	if got := u.erase("orders"); got != "[failing hourly] [views/failing views/hourly tombstones/hourly]" {
		t.Errorf("the erasure reports %s", got)
	}

	u.run("DROP MATERIALIZED VIEW failing")
	if got := u.erase("orders", `--filter=value.email == "`+ann+`"`); got != "[hourly] [check/hourly tombstones/hourly]" {
		t.Errorf("the erasure reports %s", got)
	}

	u.deleteRows("hourly", "buyer = '"+ann+"'")
	if got := u.erase("orders", "--search="+ann); got != "[hourly] []" {
		t.Errorf("the erasure reports %s", got)
	}
	u.expect("10 bob@example.com", "SELECT hour(hour), buyer FROM hourly")
	check(t, tablefiles.Search(u.storeDir(), []byte(ann)))
}
