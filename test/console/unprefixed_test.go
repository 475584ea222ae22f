package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/test/harness"
)

func TestRecordsWithoutASchemaIDAreEncodedAndSearched(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1})
	registry, err := sr.NewClient(sr.URLs(p.Brokers[0].URL("")))
	check(t, err)
	_, err = registry.CreateSchema(t.Context(), "travel", sr.Schema{
		Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Stop { bool last = 1; } message Trip { int64 km = 1; Stop to = 2; }`,
	})
	check(t, err)
	a.expect(`POST /topics {"topic":"trips","configs":{"schema.value.subject":"travel"}}`, 200)
	a.expect("GET /topics/trips/schemas", 200, "travel", "km")

	const produce = "POST /topics/trips/messages "
	a.expect(produce+`{"key":"encoded","value":"{\"km\":300}","value_subject":"travel"}`, 200)
	a.expect(produce+`{"key":"bytes","value":"08ac02","value_encoding":"hex"}`, 200)
	a.expect(produce+`{"key":"text","value":"{}"}`, 200, "not encoded with subject travel")

	a.expectKeys("trips", "from=beginning&value=300", "encoded bytes")
	a.expect("GET /topics/trips/messages?from=beginning", 200, "no version of the subject")
}
