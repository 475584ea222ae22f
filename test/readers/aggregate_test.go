package readers_test

import (
	"encoding/binary"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/schema"
)

// The times are logged for docs/reference/benchmarks.md.
func TestAnAggregateEqualsThatOfAPlainParquetFile(t *testing.T) {
	if testing.Short() {
		t.Skip("copies four million rows")
	}
	const rows = 4_000_000
	w, random := newWorld(t, "file://"+t.TempDir(), ""), rand.New(rand.NewPCG(1, 2))
	w.createTiered("sales", fromSchemas, "storage.layout=batch")
	id := w.register("sales", sr.TypeAvro, `{"type":"record","name":"Sale","fields":[{"name":"amount","type":"long"},
		{"name":"shop","type":{"type":"record","name":"Shop","fields":[{"name":"region","type":"int"}]}}]}`)
	for range 4 {
		w.copyRecords(rows/4, func() *kgo.Record {
			value := schema.AppendID(nil, schema.ID{Number: int32(id)})
			value = binary.AppendVarint(binary.AppendVarint(value, random.Int64N(100_000)), random.Int64N(50))
			return &kgo.Record{Topic: "sales", Value: value}
		})
	}
	python := filepath.Join(install(t, "engines"), "python", "bin", "python")
	out, err := exec.CommandContext(t.Context(), python, "-B", "python/aggregate.py", w.uri(), t.TempDir()).CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Error(err)
	}
}
