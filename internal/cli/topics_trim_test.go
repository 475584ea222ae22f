package cli

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTopicsTrimRemovesTheOldestRecordsByCountTimeAndOffset(t *testing.T) {
	w := newGroupsWorld(t)
	for topic, policy := range map[string]string{"settings": "compact", "both": "compact,delete"} {
		if _, err := w.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": &policy},
			topic); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			_, _ = w.admin.DeleteTopics(ctx, topic) // the broker may have stopped
		})
	}
	w.transcript("topics/trim")
	starts, err := w.admin.ListStartOffsets(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	starts.Each(func(o kadm.ListedOffset) {
		if want := map[int32]int64{0: 5, 1: 2, 2: 0}[o.Partition]; o.Offset != want || o.Err != nil {
			t.Errorf("partition %d starts at %d, %v, want %d", o.Partition, o.Offset, o.Err, want)
		}
	})
	late := w.open(kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {1: kgo.NewOffset().At(1)}}))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if got := late.PollFetches(ctx); !outOfRange(got) {
		t.Errorf("a consumer below the log start gets %d records, %v", got.NumRecords(), got.Errors())
	}
}

func outOfRange(f kgo.Fetches) bool {
	return slices.ContainsFunc(f.Errors(), func(e kgo.FetchError) bool {
		return errors.Is(e.Err, kerr.OffsetOutOfRange)
	})
}
