package production

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	// noRecoveryFile stands for a power failure that comes before the next recovery file.
	noRecoveryFile = "--korvet.storage.remote.recovery-file.enabled=false"
	quickWorker    = "--korvet.storage.worker.tick-interval=1s"
)

// coldTopics creates topics whose first 50 records are only in their tables, and whose next 20 are in Redis too.
func (r *rewindRig) coldTopics(messages *redistest.Server, names ...string) map[string]*harness.Job {
	jobs := map[string]*harness.Job{}
	for _, name := range names {
		jobs[name] = r.topic(name, 1, tierOn, shortLag, "local.retention.ms=1")
	}
	for name := range jobs {
		r.awaitOffset(messages, name, "local", 50)
		r.alter(name, "local.retention.ms=7654321")
	}
	for name, job := range jobs {
		r.awaitInTableMetadata(name, "7654321") // The worker knows the new retention.
		job.Produce(r.T, 200)
	}
	for _, job := range jobs {
		awaitTiered(r.T, messages, job)
	}
	return jobs
}

func (r *rewindRig) awaitInTableMetadata(topic, text string) {
	r.Helper()
	redistest.Eventually(r.T, text+" in the table of "+topic, func() bool {
		versions, _ := filepath.Glob(r.tier + "/korvet/" + topic + "-*/metadata/*.json") // The pattern is valid.
		return slices.ContainsFunc(versions, func(file string) bool {
			content, _ := os.ReadFile(file) // It may have expired.
			return strings.Contains(string(content), text)
		})
	})
}

func (r *rewindRig) awaitOffset(messages *redistest.Server, topic, field string, want int) {
	r.Helper()
	redistest.Eventually(r.T, fmt.Sprintf("the offset %q of %s at %d", field, topic, want), func() bool {
		return messages.Text("HGET", redisstream.NewKeys("korvet", topic, 0).Segments, field) == fmt.Sprint(want)
	})
}

func (r *rewindRig) turnTierOff(topics ...string) {
	for _, topic := range topics {
		r.alter(topic, "remote.storage.enable=false", "remote.log.delete.on.disable=true")
	}
	for _, topic := range topics {
		r.awaitTables(topic, 0)
	}
}

func (r *rewindRig) deleteRecords(topic string, below int64) {
	deleted, err := r.admin().DeleteRecords(r.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: below}}})
	r.must(errors.Join(err, deleted.Error()))
}

// continuesFrom is continues for a log whose records below start are deleted.
func (r *rewindRig) continuesFrom(messages *redistest.Server, job *harness.Job, start int) {
	r.Helper()
	job.Produce(r.T, 200)
	r.awaitOffset(messages, job.Topic, "start", start)
	r.expectRecordsFrom(job, start)
}

// expectRecordsFrom requires that a consumer of the whole log gets exactly the records from start on.
func (r *rewindRig) expectRecordsFrom(job *harness.Job, start int) {
	r.Helper()
	client := manualClient(r.T, r.Seeds(), kgo.ConsumeTopics(job.Topic))
	next := start
	redistest.Eventually(r.T, "the records of "+job.Topic, func() bool {
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		for record := range client.PollFetches(ctx).RecordsAll() {
			if record.Offset != int64(next) || !slices.Equal(record.Value, job.Value(next)) {
				r.Fatalf("%s has %q at %d, want offset %d", job.Topic, record.Value, record.Offset, next)
			}
			next++
		}
		return next == job.Records
	})
}

func TestADeletedTopicStaysDeletedIfRedisForgetsItsLastSecond(t *testing.T) {
	r := startSmallRewindRig(t, noRecoveryFile)
	awaitTiered(t, r.Redis, r.topic("deleted", 1, tierOn, shortLag))
	r.Redis.Do("SAVE")
	r.delete("deleted")
	r.awaitTables("deleted", 0)

	r.rewind(true)

	admin := r.admin()
	redistest.Eventually(t, "the topic is deleted again", func() bool {
		topics, err := admin.ListTopics(t.Context())
		return err == nil && !topics.Has("deleted")
	})
}

func TestLogsStayReadableIfRedisForgetsWhatLeftTheStore(t *testing.T) {
	r := startRewindRig(t, harness.Profile{Brokers: 2, Args: []string{noRecoveryFile, quickWorker}})
	jobs := r.coldTopics(r.Redis, "off", "empty", "refilled", "ahead", "trimmed")
	r.Redis.Do("SAVE")

	r.deleteRecords("trimmed", 60)
	jobs["ahead"].Produce(t, 200) // Its next table begins above the end of the snapshot's log.
	r.alter("ahead", "local.retention.ms=1")
	r.awaitOffset(r.Redis, "ahead", "local", 90)
	r.turnTierOff("off", "empty", "refilled", "ahead")
	r.alter("empty", tierOn, "remote.log.copy.disable=true", "local.retention.ms=-2")
	for _, name := range []string{"refilled", "ahead"} {
		r.alter(name, tierOn)
		jobs[name].Produce(t, 200)
	}
	awaitTiered(t, r.Redis, jobs["refilled"], jobs["ahead"])
	r.awaitTables("empty", 1)
	r.awaitInTableMetadata("trimmed", tables.StartProperty+`0":"60"`)

	r.rewind(false)

	for name, start := range map[string]int{"off": 50, "empty": 50, "refilled": 50, "trimmed": 60} {
		r.continuesFrom(r.Redis, jobs[name], start)
	}

	// If the new table had not stored its start yet, this log begins with the empty offsets 70 to 89.
	jobs["ahead"].Produce(t, 200)
	r.expectRecordsFrom(jobs["ahead"], 90)

	if got := r.setting("off", "remote.storage.enable"); got != "false" {
		t.Errorf("remote.storage.enable is %s again", got)
	}
	r.alter("empty", "remote.log.copy.disable=false")
	awaitTiered(t, r.Redis, jobs["empty"], jobs["refilled"], jobs["ahead"], jobs["trimmed"])
}

func TestALogForgetsItsDeletedTableIfOnlyItsOwnRedisIsRewound(t *testing.T) {
	messages := redistest.Start(t)
	r := startRewindRig(t, harness.Profile{Args: []string{quickWorker, "--korvet.storage.local.redis.uri=" + messages.URI()}})
	job := r.coldTopics(messages, "off")["off"]
	messages.Do("SAVE")
	r.turnTierOff("off")

	r.Brokers[0].Kill9()
	messages.Restart()
	r.Brokers[0].Restart()

	r.continuesFrom(messages, job, 50)
}

func TestASharedLogSkipsDeletedRecordsWhoseObjectsWereCollected(t *testing.T) {
	r := startRewindRig(t, harness.Profile{Args: []string{"--korvet.storage.remote.recovery-file.interval=1s"}})
	job := r.topic("shared", 1, tierOn, "storage.layout=shared")
	r.Redis.Do("SAVE")
	r.deleteRecords("shared", 50)
	r.awaitBackup("the log start", func(s *recoveryfile.State) bool {
		return len(s.Topics) == 1 && s.Topics[0].Logs[0].Start == 50
	})

	r.must(os.RemoveAll(r.tier + "/korvet/_l0"))
	r.rewind(true)

	r.continuesFrom(r.Redis, job, 50)
}

func TestADeletedTopicKeepsWhatItHasTakenWhileTheStoreWasDown(t *testing.T) {
	r := startRewindRig(t, harness.Profile{Args: []string{quickWorker}})
	job := r.coldTopics(r.Redis, "used")["used"]
	r.Redis.Do("SAVE")
	r.delete("used")
	r.awaitTables("used", 0)
	r.awaitBackup("no topic", func(s *recoveryfile.State) bool { return len(s.Topics) == 0 })

	r.Brokers[0].Kill9()
	label := r.label()
	r.must(os.Remove(label))
	r.restartRedisUnnoticed()
	r.Brokers[0].Restart()
	job.Produce(t, 200)
	r.must(os.WriteFile(label, nil, 0o600))

	r.continuesFrom(r.Redis, job, 50)
	awaitTiered(t, r.Redis, job)
}
