package partition_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction/rewrite"
)

func TestConsumersPassAHoleAtTheEndOfTheLog(t *testing.T) {
	for _, tier := range []string{"local", "remote"} {
		t.Run(tier, func(t *testing.T) {
			f, ref, keys := tiers(t, &fakeRemote{hole: func(o int64) bool { return o == 59 }}, nil)
			claim := redisstream.Claim{TopicID: ref.TopicID(), Fence: 1}
			must := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			f.roll(ref, 5)
			v, _ := f.readStatus(ref)
			if tier == "remote" {
				must(f.localStore.RaiseTiered(t.Context(), keys, claim, 60))
				for _, segment := range v.Segments {
					must(f.localStore.DropSegment(t.Context(), keys, claim, segment))
				}
			} else {
				id, _, err := f.localStore.Seek(t.Context(), keys.Segment(5), 59)
				must(id, err)
				c := rewrite.Writer{Store: f.localStore, Keys: keys, Claim: claim, Open: v.Open}
				must(c.Remove(t.Context(), 5, redisstream.Density{}, []redisstream.ID{id}))
			}
			for from, want := range map[int64]partition.Gap{58: {End: 58, RecordFollows: true}, 59: {End: 60}} {
				if got, err := f.MeasureGap(t.Context(), ref, from); err != nil || got != want {
					t.Errorf("the gap from %d is %+v (%v), want %+v", from, got, err, want)
				}
			}

			res, err := f.Read(t.Context(), ref, partition.ReadRequest{Offset: 59, MaxBytes: 1000, AtLeastOne: true},
				nil)
			must(res, err)
			for _, level := range []kgo.IsolationLevel{kgo.ReadUncommitted(), kgo.ReadCommitted()} {
				got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: 59, IsolationLevel: level},
					&kmsg.FetchResponseTopicPartition{RecordBatches: res.Batches}, kgo.DefaultDecompressor(), nil)
				if got.Err != nil || len(got.Records) != 0 || next != 60 {
					t.Errorf("%d records, next offset %d, %v; want none and 60", len(got.Records), next, got.Err)
				}
			}
		})
	}
}
