package deployed

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness/program"
)

func TestTheMainJobOnARM64(t *testing.T) {
	emulated := filepath.Join(t.TempDir(), "korvet")
	script := fmt.Sprintf("#!/bin/sh\nexec qemu-aarch64 -cpu neoverse-n1 '%s' \"$@\"\n", guestFile(t, "korvet-arm64"))
	must(t, os.WriteFile(emulated, []byte(script), 0o700))

	t.Setenv("KORVET_TEST_BINARY", emulated)
	out := string(program.Run(t, "go", "test", "-vet=off", "-v", "-count=1", "-timeout=1h", "-run=^TestMainJob$", "../readers"))
	t.Log(out)
	if !strings.Contains(out, "--- PASS: TestMainJob ") {
		t.Error("the main job did not run")
	}
}
