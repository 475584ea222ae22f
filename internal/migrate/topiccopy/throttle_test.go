package topiccopy_test

import (
	"crypto/rand"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/topiccopy"
)

// A broker answers a client that is far beyond its quota without partitions. That is not the end of the journal.
func TestAThrottledClientReadsTheWholeJournal(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a quota")
	}
	t.Parallel()
	const rate, clientID = 10_000, "throttled"
	w := newFixture(t)
	w.create("orders", 1)
	value := make([]byte, 14*rate)
	rand.Read(value)
	w.produce("orders", value)
	if err := w.run(t.Context(), w.client, "orders", "copy", 1); err != nil {
		t.Fatal(err)
	}
	altered, err := w.admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(clientID)}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: rate}},
	}})
	if err != nil || altered[0].Err != nil {
		t.Fatal(altered, err)
	}
	orders, err := kafkaadmin.DescribeTopic(t.Context(), w.client, "orders")
	if err != nil {
		t.Fatal(err)
	}
	for served := true; served; { // each new connection escapes the pause of the last
		served = false
		err := orders.Fetch(t.Context(), w.open(kgo.ClientID(clientID)), map[int32]int64{0: 0},
			kafkaadmin.FetchOptions{Bytes: 1 << 20, PartitionBytes: 1 << 20},
			func(*kmsg.FetchResponseTopicPartition) error {
				served = true
				return nil
			})
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster := migrate.NewCluster(w.open(kgo.ClientID(clientID)))
	status, err := topiccopy.ReadStatus(t.Context(), cluster, cluster, "copy")
	if err != nil || status.Copied[0].Copied != 1 {
		t.Fatalf("status %+v, %v", status, err)
	}
}
