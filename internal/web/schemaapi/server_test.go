package schemaapi

import "testing"

func TestLatestIsNeverADeletedVersion(t *testing.T) {
	s := start(t)
	s.expect("POST /subjects/a/versions", body(record("A")), `"version":1`)
	s.expect("POST /subjects/a/versions", body(record("B")), `"version":2`)
	s.expect("DELETE /subjects/a/versions/2", "", "2")
	s.expect("GET /subjects/a/versions/-1?deleted=true", "", `"version":1,`)
	s.expect("GET /subjects/a/versions/2?deleted=true", "", `"deleted":true`)
	s.expect("DELETE /subjects/a", "", "[1]")
	s.expect("GET /subjects/a/versions/latest?deleted=true", "", 40402)
}

func TestServerDescribesItself(t *testing.T) {
	s := start(t)
	s.expect("GET /v1/metadata/id", "", `"clusters":{"kafka-cluster":"c1","schema-registry-cluster":"schema-registry"}`)
	s.expect("GET /v1/metadata/version", "", `"version":"1.2.3"`)
	s.expect("GET /v1/metadata/other", "", 404)
	s.expect("GET /", "", "{}")
}

func TestInvalidPatternIsOnlyImported(t *testing.T) {
	s := start(t)
	const jsonType = `"schemaType":"JSON"`
	s.expect("POST /subjects/a/versions", body(`{"pattern":"(?<=a)[^]"}`, jsonType), `"version":1`)
	s.expect("POST /subjects/b/versions", body(`{"patternProperties":{"(a":{}}}`, jsonType), 42201)
	s.expect("PUT /mode/b", `{"mode":"IMPORT"}`, "IMPORT")
	s.expect("POST /subjects/b/versions", body(`{"pattern":"(a"}`, jsonType, `"id":9`), `"version":1`)
}
