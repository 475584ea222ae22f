package deployed

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness/program"
)

func TestTheMainJobOnARM64(t *testing.T) {
	const emulate = "./emulate-arm64.sh"
	korvet := guestFile(t, "korvet-arm64")
	duckdb := t.TempDir()
	program.Run(t, emulate, korvet, "duckdb", "install", "--from", guestFile(t, "wheels-arm64"), "--dir", duckdb)

	t.Setenv("KORVET_TEST_BINARY", korvet)
	t.Setenv("KORVET_TEST_DUCKDB_DIR", duckdb)
	out := string(program.Run(t, emulate, "go", "test", "-vet=off", "-v", "-count=1", "-timeout=1h", "-run=^TestMainJob$", "../readers"))
	t.Log(out)
	if !strings.Contains(out, "--- PASS: TestMainJob ") {
		t.Error("the main job did not run")
	}
}
