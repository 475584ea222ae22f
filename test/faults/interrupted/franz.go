package interrupted

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Franz returns a Client that uses franz-go. It commits no offsets.
func Franz(t *testing.T, seeds []string, options ...kgo.Opt) Client {
	producers := map[string]*kgo.Client{}
	return func(name, step string) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		producer, words := producers[name], strings.Fields(step)
		switch words[0] {
		case "init":
			producers[name] = Test{Seeds: seeds}.connect(t, slices.Concat(options, []kgo.Opt{
				kgo.TransactionalID(name), kgo.TransactionTimeout(10 * time.Minute), kgo.AlwaysRetryEOF(),
				kgo.RecordPartitioner(kgo.ManualPartitioner()),
				kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }), kgo.RequestRetries(1000),
			})...)
		case "begin":
			return producer.BeginTransaction()
		case "send":
			record := &kgo.Record{Topic: name, Partition: int32(words[1][0] - '0'), Value: []byte(words[2])}
			return producer.ProduceSync(ctx, record).FirstErr()
		case "commit", "abort":
			return producer.EndTransaction(ctx, step == "commit")
		}
		return nil
	}
}
