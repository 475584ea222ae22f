package clients_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestConfluentSerializersUseTheRegistryInEveryFormat(t *testing.T) {
	t.Parallel()
	python, b := filepath.Join(harness.Clients(t), "python", "bin", "python"), harness.Start(t, harness.Options{Own: true})
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), python, "-B", filepath.Join("python", "serializers.py"), b.Addr, b.URL(""))
	cmd.Stderr = &stderr
	const want = "files\npayload\nheader\navro-payload\njson-payload\navro-header\njson-header\n409 40901\n"
	if out, err := cmd.Output(); err != nil || string(out) != want {
		t.Errorf("got %v and\n%swant\n%s%s", err, out, want, stderr.String())
	}
}
