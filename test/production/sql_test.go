package production

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/test/harness"
)

// prices returns JSON values whose price ends with a fraction from record n on.
func prices(n int) func(int) []byte {
	filler := hexValues(1000)
	return func(i int) []byte {
		price := 10.0
		if i >= n {
			price = 19.99
		}
		return fmt.Appendf(nil, `{"price":%v,"note":"%s"}`, price, filler(i))
	}
}

// priceIs reports whether tables describe shows the column price with a type, and no backfill.
func priceIs(t *testing.T, p *harness.Production, typ string) bool {
	var tables []struct {
		Columns  []inspect.Column
		Backfill inspect.Backfill
	}
	out := harness.Command(t, append([]string{"tables", "describe", "events", "--json"}, p.Settings...)...)
	if err := json.Unmarshal([]byte(out), &tables); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return tables[0].Backfill.Files == 0 && slices.ContainsFunc(tables[0].Columns, func(c inspect.Column) bool { return c.Name == "price" && c.Type == typ })
}

func TestSmallTableIsWidenedBeforeItsNewRowsAppear(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	job := tieredJob(t, p, 2, "remote.storage.iceberg.value.format=json", "remote.storage.iceberg.target.lag.ms=1000")
	job.Value = prices(10)
	for i, typ := range []string{"long", "double"} {
		job.Produce(t, 10_000)
		awaitPage(t, p.Brokers[0], "/iceberg/v1/namespaces/korvet/tables/events", fmt.Sprintf(`"total-records":"%d"`, 10*(i+1)), true)
		if !priceIs(t, p, typ) {
			t.Fatalf("price is not a complete %s column", typ)
		}
	}
}

func TestLargeTableIsBackfilledUnderMemoryPressure(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for default ticks")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{MaxMemory: "64mb"})
	job := tieredJob(t, p, 12, "remote.storage.iceberg.value.format=json")
	job.Value = prices(100_000)
	job.Produce(t, 200e6)
	for deadline := time.Now().Add(10 * time.Minute); !priceIs(t, p, "double"); job.Produce(t, 5e6) {
		if time.Now().After(deadline) {
			t.Fatal("the backfill does not end")
		}
	}
	job.Verify(t)
}
