package postgres

import (
	"slices"
	"testing"
)

func TestAQueryThatWouldGiveAWrongAnswerHasItsCureInTheMessage(t *testing.T) {
	t.Parallel()
	p := start(t)
	usual := slices.Repeat([]string{`{"price":10,"buyer":{"age":30,"name":"kim"},"items":[{"n":1,"sku":"a"}]}`}, 200)
	createTable(t, kafka(t, p), "orders",
		append(usual, `{"price":"free","buyer":{"age":"old","name":"lee"},"items":[{"n":"many","sku":"b"}]}`)...)
	c := connect(t, urlOf(t, p.Brokers[0]))

	for query, entry := range map[string]string{
		"SELECT sum(price) FROM orders":                                         "price:long",
		"SELECT avg((buyer->>'age')::int) FROM orders":                          "buyer.age:long",
		"SELECT sum((i->>'n')::int) FROM orders, jsonb_array_elements(items) i": "items.element.n:long",
	} {
		_, err := c.Exec(t.Context(), query)
		contains(t, err, "korvet topics alter orders --append-config remote.storage.iceberg.columns="+entry)
		if code := codeOf(err); code != "22000" {
			t.Errorf("%s fails with %s", query, code)
		}
	}

	c.expect("[[201 lee b]]", "SELECT count(*), max(buyer->>'name'), max(items->0->>'sku') FROM orders")
	c.expect("[[201]]", "SELECT count(i->>'sku') FROM orders, jsonb_array_elements(items) i")
	c.expect("[[10]]", "SELECT price FROM (SELECT * FROM public.orders) AS o WHERE _kafka_offset = $1", 7)
}
