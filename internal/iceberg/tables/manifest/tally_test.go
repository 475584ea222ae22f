package manifest

import (
	"context"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

type emptyRegistry struct{}

func (emptyRegistry) Schema(context.Context, schema.ID) (*schema.Schema, error) {
	return nil, schema.ErrNotFound
}

func TestATallyKeepsEveryKindOfIDWithoutNegativeCounts(t *testing.T) {
	guid := schema.ID{GUID: uuid.MustParse("ffeeddcc-bbaa-9988-7766-554433221100")}
	shredder, tally := typedcolumns.NewShredder(nil), &typedcolumns.Tally{}
	shredder.Expect(typedcolumns.Format{})
	for _, id := range []schema.ID{{Number: -1}, guid, guid, {}} {
		in := &record.Record{Value: schema.AppendID(nil, id)}
		if _, _, err := shredder.Split(t.Context(), emptyRegistry{}, in); err != nil {
			t.Fatal(err)
		}
		shredder.Count(tally)
	}
	counts := encodeTally(tally)
	for id, count := range counts {
		if count < 0 {
			t.Errorf("count %d is %d", id, count)
		}
	}
	const location = "file:///t/data/partition=0/00000000000000000000-a.parquet"
	b, err := iceberg.NewDataFileBuilder(Spec(), iceberg.EntryContentData, location, iceberg.ParquetFile,
		map[int]any{PartitionFieldID: int32(0)}, nil, nil, 4, 100)
	if err != nil {
		t.Fatal(err)
	}
	f := File{Location: location, Entry: b.NaNValueCounts(counts).Build()}
	if got, want := f.MissingSchemas(), []schema.ID{guid, {Number: -1}, {}}; !slices.Equal(got, want) {
		t.Errorf("the missing schemas are %v, want %v", got, want)
	}
	if got := f.Unfilled()[typedcolumns.UnknownSchema]; got != 4 {
		t.Errorf("%d records are counted", got)
	}
}
