package readers_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// newRowsRecipe returns the guide's Python code for reading only new rows.
func newRowsRecipe(t *testing.T) string {
	guide, err := os.ReadFile("../../docs/guides/engines.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(guide), "## Reading only new rows")
	_, code, _ := strings.Cut(section, "```python")
	code, _, _ = strings.Cut(code, "```")
	return code
}

// copyPrice produces a record to the topic "prices", and returns the snapshot that has it.
func (w *world) copyPrice(partition int32, key string, price float64) (snapshot int64) {
	r := &kgo.Record{Topic: "prices", Partition: partition, Key: []byte(key), Value: fmt.Appendf(nil, `{"price":%v}`, price)}
	if err := w.client.ProduceSync(w.t.Context(), r).FirstErr(); err != nil {
		w.t.Fatal(err)
	}

	eventually(w.t, func() error {
		s, err := w.loadStateOf("prices")
		if err != nil || s.ends[partition] <= r.Offset {
			return fmt.Errorf("copied up to %v: %w", s.ends, err)
		}
		snapshot = s.snapshot
		return nil
	})
	return snapshot
}

func TestNewRowsAreFoundAcrossUpdatesAndAWidenedColumn(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	e := newEngine(t, "pyiceberg", engineSettings{URI: w.uri(), Home: install(t, "engines")})
	configs := map[string]*string{
		"remote.storage.enable": new("true"), "segment.ms": new("1000"), "cleanup.policy": new("compact"),
		"remote.storage.iceberg.value.format": new("json"), "remote.storage.iceberg.column.prefix": new(""),
	}
	if _, err := w.admin.CreateTopic(t.Context(), 2, 1, configs, "prices"); err != nil {
		t.Fatal(err)
	}
	expectNew := func(want string) {
		t.Helper()
		got := e.do(t, "new_rows", map[string]any{"table": "prices", "recipe": newRowsRecipe(t), "column": "price"})
		if fmt.Sprint(got.Selected) != want {
			t.Errorf("the recipe returns the prices %v, want %s", got.Selected, want)
		}
	}

	first := w.copyPrice(0, "a", 1)
	expectNew("[1]")

	w.copyPrice(0, "a", 2)
	w.copyPrice(1, "b", 2.5)
	expectNew("[2.0 2.5]")
	expectNew("[]")

	appended := e.do(t, "appended", map[string]any{"table": "prices", "after": first}).Found
	if fmt.Sprint(appended) != "[[0 1] [1 0]]" {
		t.Errorf("an incremental scan finds %v", appended)
	}
	e.do(t, "inspect", map[string]any{"table": "prices"})
}
