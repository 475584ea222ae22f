package production

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

const allowLarge = "max.message.bytes=31457280"

// Each topic gets more than Redis holds, so consumers read from both tiers.
func TestLargeRecordsPassThroughASmallRedis(t *testing.T) {
	for _, setting := range []string{
		"storage.compression.type=zstd", "storage.layout=batch", "storage.layout=shared", "cleanup.policy=compact",
	} {
		t.Run(setting, func(t *testing.T) {
			r := newRewindRig(t, startTopology(t, harness.Profile{Brokers: 2, MaxMemory: "160mb"}))
			job := harness.LargeJob(r.Seeds(), "scans", 20<<20)
			job.Create(t, tierOn, allowLarge, setting)
			job.Produce(t, 180<<20)

			// A lower limit must not make stored records unreadable, also without the cache.
			r.alter(job.Topic, "max.message.bytes=1MB")
			for _, b := range r.Brokers {
				b.Restart()
			}
			job.Verify(t)
		})
	}
}

func TestARecordAboveTheDefaultRequestLimitIsStoredAndPrinted(t *testing.T) {
	const size = 110 << 20
	p := startTopology(t, harness.Profile{MaxMemory: "1gb", Args: []string{"--korvet.memory-budget=2GB"}})
	job := harness.LargeJob(p.Seeds(), "scans", size)
	job.Create(t, "max.message.bytes=2147483647")
	job.Produce(t, size)

	p.Brokers[0].Restart()
	job.Verify(t)
	out := harness.Command(t, "consume", job.Topic, "--from-beginning", "-n", "1", "-b", p.Seeds()[0])
	if !strings.Contains(out, string(job.Value(0))) {
		t.Errorf("consume printed %d bytes without the value", len(out))
	}
}

func TestABatchMayExpandOnlyAsFarAsItsTopicAllows(t *testing.T) {
	r := startSmallRewindRig(t)
	r.topic("usual", 1)
	r.topic("large", 1, allowLarge)
	client := manualClient(t, r.Seeds(), kgo.ProducerBatchMaxBytes(50<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))

	for _, c := range []struct {
		topic string
		zeros int
		want  error
	}{
		{"large", 20 << 20, nil},
		{"large", 40 << 20, kerr.MessageTooLarge},
		{"usual", 20 << 20, kerr.MessageTooLarge},
	} {
		err := client.ProduceSync(t.Context(), &kgo.Record{Topic: c.topic, Value: make([]byte, c.zeros)}).FirstErr()
		if !errors.Is(err, c.want) {
			t.Errorf("%d bytes to %s: %v, want %v", c.zeros, c.topic, err, c.want)
		}
	}
}

func TestAMessageSizeThatCannotWorkIsReportedWhenItIsSet(t *testing.T) {
	const obstacle = "above 16 MiB, raise Redis's proto-max-bulk-len"
	r := startSmallRewindRig(t)
	r.Redis.Do("CONFIG", "SET", "proto-max-bulk-len", "20mb")

	for _, command := range []string{
		"topics create scans --config max.message.bytes=30MB",
		"topics alter scans --config max.message.bytes=40MB --dry-run",
		"doctor " + strings.Join(r.Settings, " "),
	} {
		args := strings.Fields(command + " -b " + r.Seeds()[0])
		out, _ := runCommand(t, nil, args...)
		if !strings.Contains(out, obstacle) {
			t.Errorf("%s: %s", command, out)
		}
	}

	altered, err := r.admin().AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "message.max.bytes", Value: new("30000000")}})
	r.must(err)
	if altered[0].Err != nil || !strings.Contains(altered[0].ErrMessage, obstacle) {
		t.Errorf("the cluster's default: %+v", altered[0])
	}
}
