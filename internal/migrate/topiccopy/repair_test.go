package topiccopy

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

func TestTimestampsInOtherUnitsAreReadExactlyOrRepaired(t *testing.T) {
	const ms = 1_762_671_900_123
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{})
	for offset, timestamp := range []int64{ms * 1e3, ms, ms*1e3 + 1, ms*1e6 + 7} {
		b.Put(&record.Record{Offset: int64(offset), Timestamp: timestamp})
	}
	resp := &kmsg.FetchResponseTopicPartition{RecordBatches: b.Finish()}
	f, err := decode(t.Context(), new(migrate.Cluster), &topic{}, resp, 1)
	got := ""
	for _, r := range f.records {
		got += fmt.Sprintf("%d %s;", r.Timestamp.UnixMilli(), r.Headers)
	}
	const want = "1762671900123 [];1762671900123001 [];1762671900123 [{korvet.original.timestamp 1762671900123000007}];"
	if err != nil || got != want || f.repaired[migrate.TimestampRepair] != 3 {
		t.Errorf("got %s, %v, %v", got, f.repaired, err)
	}
}
