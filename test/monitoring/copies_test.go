package monitoring

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	tiered   = "remote.storage.enable=true"
	shortLag = "remote.storage.iceberg.target.lag.ms=2000"

	recoveryFileWritten = "korvet_recovery_file_last_success_timestamp_seconds > 0"
	recoveryFileAlert   = `ALERTS{alertname="KorvetRecoveryFileFailing"}`
)

// timestamp is a hook that gives each produced record a time.
type timestamp time.Time

func (at timestamp) OnProduceRecordBuffered(r *kgo.Record) { r.Timestamp = time.Time(at) }

func TestHealthyBrokerRaisesNoAlertWhileARecordAwaitsItsCopy(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, DataDir: harness.NewDisk(t, 1<<30).DataDir()})
	p := startPrometheus(t, b)
	p.await(recoveryFileWritten)
	p.await("absent(" + alertsOfTheBroker + ")")
	healthySince := time.Now()

	newTopic(t, b, "plain").Produce(t, 1)
	newTopic(t, b, "events", tiered).Produce(t, 1)
	p.await(`korvet_storage_uncopied_age_seconds{topic="events"} > 200`)
	p.await(`korvet_storage_uncopied_age_seconds{topic="events"} == 0`)

	p.expectNone("korvet_storage_archive_segments_total == 0")
	p.expectNone(fmt.Sprintf("count_over_time(%s[%ds])", alertsOfTheBroker, time.Since(healthySince)/time.Second-1))
}

func TestBrokenStoreRaisesAlertsForRecordsAndRecoveryFile(t *testing.T) {
	t.Parallel()
	for name, breakStore := range map[string]func(*harness.Disk) (end func()){
		"hanging": (*harness.Disk).Hang,
		"failing": func(d *harness.Disk) func() { return d.Fill(0) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := harness.NewDisk(t, 256<<20)
			b := harness.Start(t, withTablesIn(disk.DataDir()))
			events := newTopic(t, b, "events", tiered, shortLag)
			p := startPrometheus(t, b)
			p.await(recoveryFileWritten)
			p.await("absent(" + alertsOfTheBroker + ")")

			repair := breakStore(disk)
			events.Produce(t, 1)
			newTopic(t, b, "not-backed-up")
			p.await(recoveryFileAlert)
			p.await(`ALERTS{alertname="KorvetRecordsNotCopied", topic="events"}`)
			expectWritable(t, b, events)

			repair()
			p.await(`absent(ALERTS{alertname=~"KorvetRecordsNotCopied|KorvetRecoveryFileFailing"})`)
		})
	}
}

func TestAgeCountsFromTheAppendOnWhicheverWorkerHasTheTopic(t *testing.T) {
	t.Parallel()
	cluster := harness.StartProduction(t, harness.Profile{Brokers: 2, FileTier: true})
	first := cluster.Brokers[0]
	p := startPrometheus(t, cluster.Brokers...)

	const topics = 8
	before := time.Now().Unix()
	for i := range topics {
		layout := harness.Layouts[i%len(harness.Layouts)]
		job := newTopic(t, first, fmt.Sprint("t", i), tiered, fmt.Sprint("storage.layout=", layout),
			"message.timestamp.after.max.ms=9223372036854775807")
		job.Options = []kgo.Opt{kgo.WithHooks(timestamp(time.Now().AddDate(i-topics/2, 0, 0)))}
		job.Produce(t, 1)
	}

	const age = "korvet_storage_uncopied_age_seconds"
	const margin = 10 // seconds, for a scrape's duration and a leader's estimate of Redis's clock
	appended := fmt.Sprintf("(timestamp(%s) - %[1]s)", age)
	wrong := fmt.Sprintf("%s < %d or %[1]s > %[3]d", appended, before-margin, time.Now().Unix()+margin)
	expectAges := func(workers int) {
		t.Helper()
		p.await(fmt.Sprintf("count(%s) == %d and count(count by (instance) (%[1]s)) == %[3]d", age, topics, workers))
		p.expectNone(wrong)
	}
	p.await(fmt.Sprintf("min(%s) > %d", age, 2*margin))
	expectAges(2)

	first.Stop()
	expectAges(1)

	first.Restart()
	expectAges(2)
}

func TestRestartDoesNotHideAFailingStore(t *testing.T) {
	t.Parallel()
	disk := harness.NewDisk(t, 256<<20)
	b := harness.Start(t, withTablesIn(disk.DataDir()))
	topics := []*harness.Job{
		newTopic(t, b, "events", tiered, shortLag), newTopic(t, b, "keys", tiered, shortLag, "cleanup.policy=compact"),
	}
	redistest.Eventually(t, "a recovery file", func() bool { return b.Metric("korvet_recovery_file_writes_total") > 0 })

	repair := disk.Fill(0)
	for _, topic := range topics {
		topic.Key = func(int) []byte { return []byte("k") }
		topic.Produce(t, 1)
	}
	b.Restart()

	p := startPrometheus(t, b)
	p.await("count(korvet_storage_uncopied_overdue_seconds > 10) == 2")
	p.await(recoveryFileAlert)

	repair()
	p.await("count(korvet_storage_uncopied_age_seconds == 0) == 2 unless on () " + recoveryFileAlert)
}

func TestRecoveryFileThatNoWorkerWritesRaisesAnAlert(t *testing.T) {
	t.Parallel()
	cluster := harness.StartProduction(t, harness.Profile{
		Brokers: 2, FileTier: true, Args: []string{"--korvet.storage.remote.recovery-file.enabled=false"},
	})
	second := cluster.Brokers[1]
	p := startPrometheus(t, cluster.Brokers...)
	p.expectNone(recoveryFileAlert)

	// The first broker keeps the bucket whose worker should write the backup.
	second.Stop()
	p.await("korvet_storage_worker_buckets == 64")
	second.AddArgs("--korvet.storage.remote.recovery-file.enabled=true")
	second.Restart()
	p.await("count(korvet_storage_worker_buckets == 32) == 2 and on () " + recoveryFileAlert)
	p.expectNone("korvet_recovery_file_failing == 1 or " + recoveryFileWritten)

	cluster.Brokers[0].Stop()
	p.await("absent(" + recoveryFileAlert + ")")
}
