package postgres

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestANameStaysAndItsValuesAreRightDuringABackfill(t *testing.T) {
	t.Parallel()
	p := start(t)
	producer := kafka(t, p)
	createTable(t, producer, "shops", `{"qty":7}`)
	createTable(t, producer, "clicks")

	// So many rows are backfilled in the background, which takes a worker.
	records := make([]*kgo.Record, 260_000)
	for i := range records {
		records[i] = &kgo.Record{Topic: "clicks", Value: []byte(`{"qty":1,"properties":{"sku":"a","n":1}}`)}
	}
	check(t, producer.ProduceSync(t.Context(), records...).FirstErr())
	broker := p.Brokers[0]
	before := connect(t, urlOf(t, broker))
	redistest.Eventually(t, "the copy", func() bool { return before.answer("SELECT count(*) FROM copied.clicks") == "[[260000]]" })
	broker.AddArgs("--korvet.storage.worker.enabled=false")
	broker.Restart()

	produce(t, producer, "clicks", `{"qty":12.5,"properties":{"sku":"b","n":0.5}}`)
	c := connect(t, urlOf(t, broker))
	c.expect("[[260001 260012.5]]", "SELECT count(properties->>'sku'), sum(qty) FROM clicks")
	c.expect("[[1]]", "SELECT (SELECT count(*) FROM public.clicks WHERE qty > 5) FROM shops")
	c.expect("[[b]]", "SELECT properties->>'sku' FROM clicks WHERE qty > $1 AND (properties->>'n')::float8 < $2", 12.25, 1)
	c.expect("[[260000 12.5]]", "SELECT (SELECT count(qty) FROM copied.clicks), max(qty) FROM clicks")
	c.expect("[[260001]]", "SELECT count(_kafka_offset) FROM korvet.public.clicks")
}
