package upgrade

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// dictionaries says which of a table's data files have a dictionary.
func (tt *typedTables) dictionaries(topic string) (got []bool) {
	tt.Helper()
	for _, f := range tt.describe(topic).Data {
		data := must(os.ReadFile(strings.TrimPrefix(f.Location, "file://")))(tt.T)
		chunks := must(parquet.OpenFile(bytes.NewReader(data), int64(len(data))))(tt.T).Metadata().RowGroups[0].Columns
		got = append(got, slices.ContainsFunc(chunks, func(c format.ColumnChunk) bool { return c.MetaData.DictionaryPageOffset != 0 }))
	}
	return got
}

// produceBatch sends a value n times in one batch, which is copied to one file.
func (tt *typedTables) produceBatch(topic, value string, n int) {
	values := slices.Repeat([][]byte{[]byte(value)}, n)
	check(tt.T, harness.ProduceBatch(tt.T, tt.broker.Addr, topic, harness.Batch(batch.Snappy, values...)))
}

func TestFilesOfFormat6GetDictionariesInARewrite(t *testing.T) {
	const topic, each = "visits", 100
	old := oldRelease(t, harness.Format6)
	in := &typedTables{T: t, tier: "--korvet.storage.remote.path=file://" + t.TempDir()}
	options := harness.Options{Own: true, Binary: old, Redis: redistest.Start(t), Args: []string{in.tier, fastTicks}}
	rows := func(cells string, n int) string { return strings.Join(slices.Repeat([]string{cells}, n), "; ") }

	in.broker = harness.Start(t, options)
	in.create(topic, coldSettings+" remote.storage.iceberg.value.format=json")
	in.produceBatch(topic, `{"city":"Oslo","n":1}`, each)
	in.awaitRows(topic, rows("city=Oslo n=int(1)", each))
	if got := in.dictionaries(topic); !slices.Equal(got, []bool{false}) {
		t.Fatalf("the release's files have dictionaries: %v", got)
	}

	in.broker.Upgrade()
	in.produceBatch(topic, `{"city":"Oslo","n":1}`, each)
	in.awaitRows(topic, rows("city=Oslo n=int(1)", 2*each))

	// The table's conversion rewrites the old file.
	redistest.Eventually(t, "both files have a dictionary", func() bool {
		return slices.Equal(in.dictionaries(topic), []bool{true, true})
	})
}
