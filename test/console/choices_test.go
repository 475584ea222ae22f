package console

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestTheTablesPageOffersTheChoicesForAMisfitInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1, FileTier: true})
	a.expect(`POST /topics {"topic":"orders","table":"auto","configs":{"remote.storage.iceberg.columns":"id:long"}}`, 200)
	records := []*kgo.Record{{Topic: "orders", Value: []byte(`{"price":"free"}`)}}
	for i := range 200 {
		records = append(records, &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, `{"id":%d,"price":10}`, i)})
	}
	check(t, kafka(t, p).ProduceSync(t.Context(), records...).FirstErr())
	a.await("GET /tables/orders", `"columns"`)

	b := openBrowser(t, p.Brokers[0])
	b.visit("/topics/orders/table")
	b.see(".offer code", "columns=price:string")
	b.fitsAPhone("/topics/orders/table")
	b.click(".offer button", "the type, with null")

	a.await("GET /topics/orders/settings", "id:long,price:long")
	a.awaitNone("GET /tables/orders", `"choices"`)
}
