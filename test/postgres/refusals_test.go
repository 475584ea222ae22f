package postgres

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestAQueryThatWouldGiveAWrongAnswerHasItsCureInTheMessage(t *testing.T) {
	t.Parallel()
	p := start(t)
	usual := slices.Repeat([]string{`{"price":10,"at":"2026-01-01T00:00:00Z","buyer":{"age":30,"name":"kim"},"items":[{"n":1,"sku":"a"}]}`}, 200)
	createTable(t, kafka(t, p), "orders",
		append(usual, `{"price":"free","at":"soon","buyer":{"age":"old","name":"lee"},"items":[{"n":"many","sku":"b"}]}`)...)
	c := connect(t, urlOf(t, p.Brokers[0]))

	_, err := c.Exec(t.Context(), "SELECT sum(price) FROM orders")
	contains(t, err, "korvet topics alter orders --append-config remote.storage.iceberg.columns=price:long")
	if code := codeOf(err); code != "22000" {
		t.Errorf("the sum fails with %s", code)
	}

	// A nested column has the record's own JSON, which lacks nothing.
	c.expect("22P02", "SELECT avg((buyer->>'age')::int) FROM orders")
	c.expect("22P02", "SELECT sum((i->>'n')::int) FROM orders, jsonb_array_elements(items) i")
	c.expect("[[old many]]", "SELECT max(buyer->>'age'), max(items->0->>'n') FROM orders")
	c.expect("[[201 lee b]]", "SELECT count(*), max(buyer->>'name'), max(items->0->>'sku') FROM orders")
	c.expect("[[201]]", "SELECT count(i->>'sku') FROM orders, jsonb_array_elements(items) i")
	c.expect("[[<nil>]]", "SELECT at FROM orders WHERE _kafka_offset = 200")
	c.expect("[[10]]", "SELECT price FROM (SELECT * FROM public.orders) AS o WHERE _kafka_offset = $1", 7)
}

func TestAFieldBeyondTheLimitsHasItsCureInTheHint(t *testing.T) {
	t.Parallel()
	p := start(t, "--korvet.storage.remote.iceberg.json.max-columns=2")
	createTable(t, kafka(t, p), "wide", `{"a":1,"b":2,"c":3}`)
	c := connect(t, urlOf(t, p.Brokers[0]))

	_, err := c.Exec(t.Context(), "SELECT c FROM wide")
	if failed, ok := errors.AsType[*pgconn.PgError](err); !ok || failed.Code != "42703" || !strings.Contains(failed.Hint, "max-columns") {
		t.Errorf("got %#v", err)
	}
	c.expect("[[3]]", "SELECT _kafka_misfits->>'c' FROM wide")
}
