package tools

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestKafkaTransactionsFindsAndAbortsAHangingTransaction(t *testing.T) {
	t.Parallel()
	broker, tools := harness.Start(t, harness.Options{Own: true}), startJVM(t)
	for _, id := range []string{"lost", "running"} {
		client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		_, err = kadm.NewClient(client).CreateTopic(t.Context(), 60, 1, nil, id)
		old := &kgo.Record{Topic: id, Timestamp: time.Now().Add(-time.Hour)}
		if err := errors.Join(err, client.BeginTransaction(), client.ProduceSync(t.Context(), old).FirstErr()); err != nil {
			t.Fatal(err)
		}
	}
	broker.Redis.Do("DEL", "korvet:broker:{txn}:id:lost")
	for _, step := range []struct{ command, want string }{
		{"list", `TransactionState running 0 \d+ Ongoing$`},
		{"list --transactional-id-pattern run", `TransactionState$`},
		{"list --transactional-id-pattern run.* --duration-filter 0", `Ongoing$`},
		{"list --duration-filter 3600000", `TransactionState$`},
		{"describe --transactional-id running", `0 running \d+ 0 Ongoing 600000 \d+ \d+ running-0$`},
		{"find-hanging --broker-id 0", `\(min\) lost 0 \d+ 0 -1 0 \d+ 6\d$`},
		{"abort --topic lost --partition 0 --start-offset 0", `^$`},
		{"find-hanging --broker-id 0", `\(min\)$`},
		{"describe-producers --topic lost --partition 0", `None$`},
		{"forceTerminateTransaction --transactionalId running", `^$`},
		{"describe-producers --topic running --partition 0", `None$`},
	} {
		printed, code := tools.run(t, words("kafka-transactions --bootstrap-server "+broker.Addr+" "+step.command))
		if code != 0 || !regexp.MustCompile(step.want).MatchString(strings.Join(strings.Fields(printed), " ")) {
			t.Errorf("%s: exit %d, want %s in\n%s", step.command, code, step.want, printed)
		}
	}
}
