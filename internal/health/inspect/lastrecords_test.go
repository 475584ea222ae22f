package inspect

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/record/compress"
)

func TestVerifyComparesACompactedTableWithTheLastRecordOfEachKey(t *testing.T) {
	value := string(compress.Zstd.Append(nil, []byte("x"), nil))
	for name, c := range map[string]struct {
		third  []string // the entry at offset 3, which has no row
		erased string
		want   []int64 // the offsets of the problems
	}{
		"superseded":                {[]string{"key", "key 5", "value", value}, "0", nil},
		"an expired tombstone":      {[]string{"key", "other"}, "0", nil},
		"deleted by an engine":      {[]string{"key", "other", "value", value}, "4", nil},
		"a key without a row":       {[]string{"key", "other", "value", value}, "0", []int64{3}},
		"a row despite a tombstone": {[]string{"key", "key 1"}, "0", []int64{1}},
		"a row with a former value": {[]string{"key", "key 1", "value", value}, "0", []int64{1, 3}},
	} {
		w := newFixture(t)
		w.copied(0, 6, 0, 2, 3, 4)
		properties := iceberg.Properties{tables.ErasedProperty + "0": c.erased}
		tables.SetProgress(properties, 0, 0, 0, 6)
		_, err := w.table.SetProperties(t.Context(), tabletest.State(t, w.table), properties)
		tabletest.RequireOK(t, err)

		for o := range int64(6) {
			if o == 3 {
				w.redis.Do(append([]string{"XADD", w.keys.Stream, fmt.Sprintf("%d-3", firstAppendMs+3)}, c.third...)...)
			} else {
				w.entry(w.keys.Stream, o)
			}
		}

		r := w.verify()
		var got []int64
		for _, p := range r.Problems {
			got = append(got, p.Offset)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: problems %+v, want them at %v", name, r.Problems, c.want)
		}
	}
}
