package app

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestMarkersAndAbortedRecordsAloneAreNoLag(t *testing.T) {
	b := start(t, load(t, "--korvet.redis.uri=redis://"+redistest.Start(t).Addr()))
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()), kgo.AllowAutoTopicCreation(), kgo.TransactionalID("x"))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()

	for _, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		produce(t, producer, "t", "v")
		if err := producer.EndTransaction(t.Context(), outcome); err != nil {
			t.Fatal(err)
		}
	}

	admin := kadm.NewClient(client(t, b))
	for committed, lag := range []int{4, 0} {
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, int64(committed), -1)
		if err := admin.CommitAllOffsets(t.Context(), "g", offsets); err != nil {
			t.Fatal(err)
		}

		want := fmt.Sprintf(`korvet_group_lag{group="g",partition="0",topic="t"} %d`, lag)
		eventually(t, want, func() bool { return strings.Contains(get(t, b, "/metrics"), want) })
	}
}
