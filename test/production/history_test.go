package production

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/testseed"
)

// historyRig has a topic of one partition whose records expire after a second, and whose table keeps them.
type historyRig struct {
	*rewindRig
	job *harness.Job
}

func startHistoryRig(t *testing.T, args ...string) *historyRig {
	r := &historyRig{rewindRig: startRewindRig(t, harness.Profile{Args: args})}
	r.job = &harness.Job{
		Seeds: r.Seeds(), Topic: "years", Partitions: 1, Value: func(i int) []byte { return fmt.Appendf(nil, "%010d", i) },
	}
	r.job.Create(t, tierOn, "retention.ms=1000", topicconfig.TableRetention+"=-1")
	r.job.Produce(t, 500)
	return r
}

// await allows for several default ticks.
func (r *historyRig) await(what string, holds func() bool) {
	r.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !holds(); time.Sleep(300 * time.Millisecond) {
		if time.Now().After(deadline) {
			r.Fatalf("still waiting for %s:\n%s", what, r.Brokers[0].Logs())
		}
	}
}

// logStart returns -1 for an error.
func (r *historyRig) logStart() int64 {
	starts, err := r.admin().ListStartOffsets(r.Context(), r.job.Topic)
	start, _ := starts.Lookup(r.job.Topic, 0)
	if err != nil || start.Err != nil {
		return -1
	}
	return start.Offset
}

// awaitLogStart returns the first log start that the broker tells. Until its takeover is complete, it refuses whenever
// the table is ahead of Redis.
func (r *historyRig) awaitLogStart() (start int64) {
	r.Helper()
	r.await("a log start", func() bool {
		start = r.logStart()
		return start >= 0
	})
	return start
}

func (r *historyRig) tablesCommand(words ...string) string {
	return harness.Command(r.T, slices.Concat([]string{"tables"}, words, r.Settings)...)
}

// awaitHistory waits until the table has a number of rows, all of which have left the log.
func (r *historyRig) awaitHistory(rows int64) {
	r.Helper()
	r.await(fmt.Sprint(rows, " rows of history"), func() bool {
		var list []inspect.Table
		r.must(json.Unmarshal([]byte(r.tablesCommand("list", "--json")), &list))
		i := slices.IndexFunc(list, func(t inspect.Table) bool { return t.Topic == r.job.Topic })
		return i >= 0 && list[i].Rows == rows && list[i].TableHistory != nil && list[i].TableHistory.Rows == rows
	})
}

// expectNothingToConsume checks the first answers that the broker gives.
func (r *historyRig) expectNothingToConsume(when string) {
	r.Helper()
	start, end := r.awaitLogStart(), int64(r.job.Records)
	found, err := r.admin().ListOffsetsAfterMilli(r.Context(), 0, r.job.Topic)
	r.must(err)
	byTime, _ := found.Lookup(r.job.Topic, 0)
	fetched, err := probe.Broker(r.Seeds()[0]).Fetch(r.job.Topic, 0)
	if start != end || byTime.Offset != end || err == nil {
		r.Errorf("%s: the log starts at %d, a search finds %d, and a fetch %+v; want nothing below %d",
			when, start, byTime.Offset, fetched, end)
	}
}

func (r *historyRig) deleteRecords(offset int64) {
	r.Helper()
	deleted, err := r.admin().DeleteRecords(r.Context(), kadm.Offsets{r.job.Topic: {0: {Topic: r.job.Topic, At: offset}}})
	r.must(err)
	r.must(deleted.Error())
}

// clientCommand returns what a command that connects to the broker prints to both outputs.
func (r *historyRig) clientCommand(words string) (string, error) {
	r.Helper()
	args := strings.Fields(words + " --bootstrap-server " + r.Seeds()[0])
	out, err := exec.CommandContext(r.Context(), harness.Binary(r.T), args...).CombinedOutput()
	return string(out), err
}

// topicsCommand is clientCommand for korvet topics, which must succeed.
func (r *historyRig) topicsCommand(words string) string {
	r.Helper()
	out, err := r.clientCommand("topics " + words)
	if err != nil {
		r.Fatalf("topics %s: %v\n%s", words, err, out)
	}
	return out
}

func (r *historyRig) outlivesTheLogAndRedis() {
	r.Redis.Do("SAVE") // nothing has expired or was copied
	r.awaitHistory(50)
	r.await("expiry", func() bool { return r.logStart() == 50 })
	r.expectNothingToConsume("after expiry")
	r.deleteRecords(10)
	r.awaitHistory(40)
	r.rewind(true)
	r.expectNothingToConsume("after a rewind")

	r.deleteRecords(20)
	r.await("a backup with the deletion", r.hasBackup(func(s *recoveryfile.State) bool {
		return slices.ContainsFunc(s.Topics, func(t recoveryfile.Topic) bool { return t.Logs[0].Trimmed == 20 })
	}))
	r.Brokers[0].Kill9()
	r.LoseRedis()
	r.Recover()
	r.Brokers[0].Restart()
	r.expectNothingToConsume("after recovery")
	if got := r.setting(r.job.Topic, topicconfig.TableRetention); got != "-1" {
		r.Errorf("after recovery the table's retention is %s", got)
	}
	r.awaitHistory(30)

	r.alter(r.job.Topic, "retention.ms=86400000")
	queue := newWorkQueue(r.T, r.Production, r.job)
	r.job.Produce(r.T, 100)
	stop := queue.consume(acceptAll)
	expectRecords(r.T, queue.awaitDone(), 50, 60)
	stop()
	if report := r.tablesCommand("verify", r.job.Topic); strings.Contains(report, "unknown") {
		r.Errorf("tables verify: %s", report)
	}
}

func TestHistoryOutlivesTheLogAndRedis(t *testing.T) {
	startHistoryRig(t, "--korvet.storage.worker.tick-interval=500ms", "--korvet.storage.worker.lease-duration=5s",
		"--korvet.storage.remote.recovery-file.interval=1s").outlivesTheLogAndRedis()
}

func TestHistoryWithDefaultSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for default ticks")
	}
	startHistoryRig(t).outlivesTheLogAndRedis()
}

// Redis knows the newest backup, so only the table shows that it has gone back in time.
func TestATableRestoresARetentionThatNoBackupHas(t *testing.T) {
	r := &historyRig{rewindRig: startRewindRig(t, harness.Profile{Args: []string{
		"--korvet.storage.worker.tick-interval=500ms", "--korvet.storage.worker.lease-duration=5s",
	}})}
	r.job = r.topic("years", 1, tierOn, shortLag)
	awaitTiered(t, r.Redis, r.job)
	r.awaitBackupOf("years")
	broker := r.Brokers[0]
	broker.Stop()
	r.Redis.Do("SAVE")
	backups := r.tier + "/korvet/_backup"
	earlier := t.TempDir()
	r.must(os.CopyFS(earlier, os.DirFS(backups)))

	broker.Restart()
	r.alter("years", "retention.ms=1000", topicconfig.TableRetention+"=-1")
	r.awaitHistory(50)

	broker.Kill9()
	r.must(os.RemoveAll(backups))
	r.must(os.CopyFS(backups, os.DirFS(earlier)))
	r.Redis.Restart()
	broker.Restart()

	r.await("the setting", func() bool { return r.setting("years", topicconfig.TableRetention) == "-1" })
	r.expectNothingToConsume("after the rewind")
	r.job.Produce(t, 500)
	r.awaitHistory(100)
}

// A broker with its worker is killed while it seals, copies and expires. Queries must see every record once after each
// restart, and the log start must never fall.
func TestHistorySurvivesKills(t *testing.T) {
	r := startHistoryRig(t, "--korvet.storage.worker.tick-interval=100ms", "--korvet.storage.worker.lease-duration=1s")
	random, kills := rand.New(rand.NewPCG(testseed.First(), 0)), 4
	if os.Getenv("KORVET_TEST_LONG") != "" {
		kills = 25
	}
	for range kills {
		for range 3 {
			r.job.Produce(t, 200)
			time.Sleep(time.Duration(random.IntN(800)) * time.Millisecond)
		}
		start := r.awaitLogStart()
		r.Brokers[0].Kill9()
		r.Brokers[0].Restart()
		if now := r.awaitLogStart(); now < start {
			t.Fatalf("the log start fell from %d to %d", start, now)
		}
		var want []string
		for offset := range r.job.Records {
			want = append(want, fmt.Sprintf("%s %d", r.job.Value(offset), offset))
		}
		if got := liveRows(t, r.Brokers[0], r.job.Topic, "value", "offset"); !slices.Equal(got, want) {
			t.Fatalf("the live table has %d rows, want %d: %v", len(got), len(want), got)
		}
	}
	r.awaitHistory(int64(r.job.Records))
	r.await("expiry", func() bool { return r.logStart() == int64(r.job.Records) })
	r.expectNothingToConsume("after the kills")
	r.tablesCommand("verify", r.job.Topic)
}

func TestCommandsSayHowMuchHistoryTheyDelete(t *testing.T) {
	r := startHistoryRig(t, "--korvet.storage.worker.tick-interval=500ms")
	r.awaitHistory(50)
	r.await("expiry", func() bool { return r.logStart() == 50 })
	const all, part = "deletes the history that only its table has: about 50 rows", "deletes some or all of the history"
	const alter, off = "alter years --dry-run ", "-c remote.storage.enable=false -c remote.log.delete.on.disable=true"
	for words, want := range map[string]string{
		"delete years --dry-run":                           all,
		"delete years --dry-run --json":                    `"rows": 50`,
		"trim years --keep 0 --dry-run":                    all,
		"trim years --keep 5":                              "keep their history",
		alter + off:                                        all,
		alter + "-c " + topicconfig.TableRetention + "=-2": all,
		alter + "-c " + topicconfig.TableRetention + "=1s": part,
	} {
		if out := r.topicsCommand(words); !strings.Contains(out, want) {
			t.Errorf("topics %s lacks %q: %s", words, want, out)
		}
	}
	if out := r.topicsCommand(alter + "-c " + topicconfig.TableRetention + "=365d"); strings.Contains(out, "history") {
		t.Errorf("a limit that no row has reached: %s", out)
	}
	out, err := r.clientCommand("topics alter years --delete-config " + topicconfig.TableRetention)
	if err == nil || !strings.Contains(out, "set it to -2") || strings.Contains(out, all) {
		t.Errorf("removing the setting: %v, %s", err, out)
	}
	out, err = r.clientCommand("migrate --plan --topic years --to copy")
	if err != nil || !strings.Contains(out, "deleting the topic loses about 50 rows") {
		t.Errorf("the plan of a copy: %v, %s", err, out)
	}
	if out := r.tablesCommand("describe", "years"); !strings.Contains(out, "history: about 50 rows") {
		t.Errorf("tables describe: %s", out)
	}
	r.topicsCommand("trim years --keep 0")
	r.awaitHistory(0)
	r.job.Produce(t, 500)
	r.awaitHistory(50)
	if out := r.topicsCommand("delete years"); !strings.Contains(out, all) || !strings.Contains(out, "years deleted") {
		t.Errorf("topics delete: %s", out)
	}
	r.awaitTables("years", 0)
}
