package cli

import (
	"strings"
	"testing"
)

func TestProduceLoadsFiles(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	port := freePort(t)
	s, _ := startShell(t, "--korvet.http.port="+port)
	registry := " --schema-registry 127.0.0.1:" + port

	s.expect("", "topics create plain --table json", exitOK)
	s.expect("[\n{\"a\": 1}\n]", "produce plain --format documents", exitOK, "^produced 1 record")
	s.expect("a;b\n007;1,5\n\n8;;3\n9;2", "produce plain --format csv --key-field a", exitError,
		`line 4: .*\n.*--resume 1\n`)
	s.prints("consume plain -e -K =", `={"a":1}`+"\n"+`007={"a":"007","b":1.5}`+"\n")

	s.expect("{}\n"+strings.Repeat("x", 1_048_560)+strings.Repeat("\n{}", 500), "produce plain", exitError,
		"produced 1 record ")

	s.expect("{}\n", "produce plain", exitOK, "^produced")
	s.expect("a,b\n1,2", "produce untyped", exitOK, "^produced")
	s.expect("a,b\n1,2", "produce plain", exitOK, "^korvet: warning: line 1: .*--format csv.*\nproduced 2 records")
	s.expect("{}\n[{}]", "produce plain", exitOK, "warning: line 2: .*--format documents")
	s.expect("", "produce plain --delimiter ;", exitUsage, "needs --format csv")

	s.expect("", "topics create orders --table schema", exitOK)
	s.expect("", "produce orders --format csv"+registry, exitOK, "orders-value has no schema")
	s.expect(orderV1, "schemas register orders-value - --type avro"+registry, exitOK)
	s.expect("city,id\n12,9007199254740993\nUlm,", "produce orders --format csv"+registry, exitError, `line 3: .*"id"`)
	s.prints("consume orders -e --decode"+registry, `{"id":9007199254740993,"city":"12"}`+"\n")
}
