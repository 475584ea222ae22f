package production

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	quickBackup = "--korvet.storage.remote.recovery-file.interval=200ms"
	recoverCure = "run korvet recover"
)

func numberedJob(seeds []string, topic string, partitions int) *harness.Job {
	return &harness.Job{Seeds: seeds, Topic: topic, Partitions: partitions, Value: func(i int) []byte {
		return fmt.Appendf(nil, "%010d", i)
	}}
}

// lossPlan is the part of recover's JSON that these tests read.
type lossPlan struct {
	Topics []struct{ Topic string }
	Groups []struct {
		Offsets []struct{ Offset int64 }
	}
	Hashes []lossHash
	Backup *struct{ Location string } `json:"recovery_file"`
}

type lossHash struct {
	Name    string
	Entries int
}

// awaitBackup waits until a recovery onto an empty Redis would find what ready looks for.
func awaitBackup(t *testing.T, settings []string, ready func(lossPlan) bool) {
	t.Helper()
	args := []string{"recover", "--dry-run", "--json", "--redis-uri", redistest.Start(t).URI()}
	for _, setting := range settings {
		if strings.HasPrefix(setting, "--korvet.storage.remote.") {
			args = append(args, setting)
		}
	}
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		var plan lossPlan
		out := harness.Command(t, args...)
		if err := json.Unmarshal([]byte(out), &plan); err != nil || time.Now().After(deadline) {
			t.Fatalf("waiting for the backup: %v\n%s", err, out)
		}
		if plan.Backup != nil && ready(plan) {
			return
		}
	}
}

func withTopics(n int) func(lossPlan) bool {
	return func(p lossPlan) bool { return len(p.Topics) == n }
}

func awaitNotReady(t *testing.T, b *harness.Broker, reason string) {
	t.Helper()
	redistest.Eventually(t, "503 with "+reason, func() bool {
		status, body := b.Get("/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, reason)
	})
}

// expectRetriableError sends one record to partition 0 at a broker.
func expectRetriableError(t *testing.T, b *harness.Broker, topic string) {
	t.Helper()
	err := harness.ProduceBatch(t, b.Addr, topic, harness.Batch(batch.None, nil))
	if !kerr.IsRetriable(err) || err == kerr.CorruptMessage {
		t.Errorf("produced to %s with error %v, want a retriable one", topic, err)
	}
}

func expectNoAutoCreation(t *testing.T, b *harness.Broker) {
	t.Helper()
	request := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}
	response, err := request.RequestWith(t.Context(), manualClient(t, []string{b.Addr}).SeedBrokers()[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(response.Topics[0].ErrorCode); !kerr.IsRetriable(err) {
		t.Errorf("creating a topic on demand: %v, want a retriable error", err)
	}
}

func endOffset(t *testing.T, seeds []string, topic string) int64 {
	t.Helper()
	var end kadm.ListedOffset
	redistest.Eventually(t, "the end of "+topic, func() bool {
		ends, err := kadm.NewClient(manualClient(t, seeds)).ListEndOffsets(t.Context(), topic)
		end = ends[topic][0]
		return err == nil && end.Err == nil && end.Topic == topic
	})
	return end.Offset
}

// With default settings, commits are backed up after 30 s.
func TestRunningBrokersWaitForRecoveryAndResume(t *testing.T) {
	p := startTopology(t, harness.Profile{Brokers: 2})
	worker := harness.StartWorker(t, p.Redis, p.Settings...)
	tiered, untiered := numberedJob(p.Seeds(), "tiered", 2), numberedJob(p.Seeds(), "untiered", 1)
	tiered.Create(t, "remote.storage.enable=true", shortLag)
	untiered.Create(t, "retention.ms=123456789")
	tiered.Produce(t, 2000)
	untiered.Produce(t, 500)
	client := manualClient(t, p.Seeds())
	for topic, offset := range map[string]int64{"tiered": 40, "untiered": 7} {
		redistest.Eventually(t, "a commit", func() bool { return commitOffset(t, client, "readers", topic, offset) == nil })
	}
	awaitTiered(t, p.Redis, tiered)
	awaitBackup(t, p.Settings, func(p lossPlan) bool { return len(p.Groups) == 1 && len(p.Groups[0].Offsets) == 2 })

	p.LoseRedis()
	for _, b := range p.Brokers {
		expectRetriableError(t, b, "untiered")
		expectNoAutoCreation(t, b)
		awaitNotReady(t, b, recoverCure)
	}
	if keys := p.Redis.Text("DBSIZE"); keys != "0" {
		t.Errorf("%s keys were written to the empty Redis, such as %s", keys, p.Redis.Text("RANDOMKEY"))
	}
	if out, code := runCommand(t, p.Settings, "doctor"); code == 0 || !strings.Contains(out, "Redis has lost data") {
		t.Errorf("doctor exits with %d:\n%s", code, out)
	}

	if out := p.Recover(); !strings.Contains(out, "2 topics and 3 partitions: restored") || strings.Contains(out, "suspended") {
		t.Errorf("recover printed:\n%s", out)
	}
	p.AwaitReady()
	redistest.Eventually(t, "the worker to restart", func() bool { return strings.Count(worker.Logs(), "storage worker runs") == 2 })
	tiered.Produce(t, 200)
	tiered.Verify(t)
	awaitTiered(t, p.Redis, tiered)
	admin := kadm.NewClient(manualClient(t, p.Seeds()))
	end := endOffset(t, p.Seeds(), "untiered")
	if end < 1_000_000_000 {
		t.Errorf("the untiered log continues at %d", end)
	}
	offsets, err := admin.FetchOffsets(t.Context(), "readers")
	if err != nil || offsets["tiered"][0].At != 40 || offsets["untiered"][0].At != end {
		t.Errorf("committed offsets %v, %v; want 40 and %d", offsets, err, end)
	}
	produced, err := manualClient(t, p.Seeds()).ProduceSync(t.Context(), &kgo.Record{Topic: "untiered"}).First()
	if err != nil || produced.Offset != end {
		t.Errorf("produced at %d, %v; want %d", produced.Offset, err, end)
	}
	consumer := manualClient(t, p.Seeds(), kgo.ConsumeTopics("untiered"))
	if records := consumer.PollRecords(t.Context(), 1).Records(); len(records) != 1 || records[0].Offset != end {
		t.Errorf("consumed %v, want offset %d", records, end)
	}
	describe := harness.Command(t, "topics", "--describe", "--topic", "untiered", "--bootstrap-server", p.Seeds()[0])
	if !strings.Contains(describe, "123456789") {
		t.Errorf("the topic's setting is lost:\n%s", describe)
	}
}

func TestEveryKindOfLossHaltsABroker(t *testing.T) {
	t.Parallel()
	flush := func(s *redistest.Server) { s.Do("FLUSHALL") }
	for name, c := range map[string]struct {
		profile  harness.Profile
		separate bool // messages have their own Redis
		lose     func(p *harness.Production, messages *redistest.Server)
		keepsLog bool
	}{
		"FLUSHALL":      {lose: func(p *harness.Production, _ *redistest.Server) { flush(p.Redis) }},
		"only metadata": {separate: true, keepsLog: true, lose: func(p *harness.Production, _ *redistest.Server) { p.LoseRedis() }},
		"only messages": {separate: true, lose: func(_ *harness.Production, messages *redistest.Server) { flush(messages) }},
		"one shard": {
			profile: harness.Profile{Topology: harness.Cluster, Replicas: harness.NoReplicas},
			lose: func(p *harness.Production, _ *redistest.Server) {
				p.Deployment.Primary(streamKey("events", 0)).RestartEmpty()
				p.Deployment.AwaitHealthy()
			},
		},
		"an empty replica is promoted": {
			profile: harness.Profile{Topology: harness.Sentinel, Replicas: 1},
			lose: func(p *harness.Production, _ *redistest.Server) {
				for _, s := range p.Deployment.Servers() {
					if s.Info("role") == "slave" {
						s.Do("CONFIG", "SET", "replica-read-only", "no")
						flush(s)
					}
				}
				p.Deployment.Failover("")
				p.Deployment.AwaitHealthy()
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var messages *redistest.Server
			c.profile.Args = []string{quickBackup}
			if c.separate && !testing.Short() {
				messages = redistest.Start(t)
				c.profile.Args = append(c.profile.Args, "--korvet.storage.local.redis.uri="+messages.URI())
			}
			p := startTopology(t, c.profile)
			job := numberedJob(p.Seeds(), "events", 1) // untiered: the backup is the only evidence
			job.Create(t)
			job.Produce(t, 100)
			client := manualClient(t, p.Seeds())
			redistest.Eventually(t, "a commit", func() bool { return commitOffset(t, client, "readers", "events", 4) == nil })
			awaitBackup(t, p.Settings, func(p lossPlan) bool { return len(p.Groups) == 1 })

			c.lose(p, messages)
			if !c.keepsLog {
				expectRetriableError(t, p.Brokers[0], "events")
			}
			awaitNotReady(t, p.Brokers[0], recoverCure)
			expectNoAutoCreation(t, p.Brokers[0])
			p.Recover()
			p.AwaitReady()
			end, committed := endOffset(t, p.Seeds(), "events"), int64(4)
			if c.keepsLog {
				job.Verify(t)
			} else if committed = end; end != 1_000_000_010 {
				t.Errorf("the log continues at %d", end)
			}
			offsets, err := kadm.NewClient(manualClient(t, p.Seeds())).FetchOffsets(t.Context(), "readers")
			if err != nil || offsets["events"][0].At != committed {
				t.Errorf("committed offsets %v, %v; want %d", offsets, err, committed)
			}
		})
	}
}

func TestABrokerWaitsForTheStoreAndThenStartsEmptyOnPurpose(t *testing.T) {
	p := startTopology(t, harness.Profile{})
	job := numberedJob(p.Seeds(), "events", 1)
	job.Create(t)
	awaitBackup(t, p.Settings, withTopics(1))
	_, path, _ := strings.Cut(p.Settings[len(p.Settings)-1], "file://")
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	must(os.Rename(path, path+".away"))
	p.LoseRedis()
	awaitNotReady(t, p.Brokers[0], "the object store cannot be checked")
	must(os.Rename(path+".away", path))
	awaitNotReady(t, p.Brokers[0], "holds a recovery file")
	if out, code := runCommand(t, p.Settings, "server", "--korvet.broker.port=0", "--korvet.http.port=0",
		"--korvet.broker.host=127.0.0.1", "--korvet.http.host=127.0.0.1"); code == 0 || !strings.Contains(out, recoverCure) {
		t.Errorf("a new broker exits with %d:\n%s", code, out)
	}
	must(os.Rename(path+"/korvet", path+"/old"))
	p.AwaitReady()
	job.Create(t)
	job.Produce(t, 100)
	job.Verify(t)
}

// This needs no object store.
func TestABrokerWritesNothingToAnotherInstallation(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two brokers")
	}
	t.Parallel()
	other := harness.Start(t, harness.Options{Own: true})
	other.Stop()
	own := redistest.Start(t)
	proxy := redistest.StartProxy(t, own)
	b := harness.Start(t, harness.Options{Own: true, Redis: own, Args: []string{"--korvet.redis.uri=" + proxy.URI()}})
	job := numberedJob([]string{b.Addr}, "events", 1)
	job.Create(t)
	job.Produce(t, 100)

	changes := other.Redis.Info("rdb_changes_since_last_save")
	proxy.Point(other.Redis)
	awaitNotReady(t, b, "point its address at the right Redis")
	expectRetriableError(t, b, "events")
	expectNoAutoCreation(t, b)
	if now := other.Redis.Info("rdb_changes_since_last_save"); now != changes {
		t.Errorf("the other installation's Redis counts %s changes, and counted %s before", now, changes)
	}
	proxy.Point(own)
	b.AwaitReady()
	if end := endOffset(t, job.Seeds, "events"); end < 10 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestTheManualRepairsALogThatAnEarlierReleaseRestarted(t *testing.T) {
	if testing.Short() {
		t.Skip("builds an earlier release")
	}
	t.Parallel()
	redis := redistest.Start(t)
	settings := []string{"--korvet.redis.uri=" + redis.URI(), "--korvet.storage.remote.path=file://" + t.TempDir()}
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: settings, Binary: harness.Release(t, harness.Format2)})
	job := numberedJob([]string{b.Addr}, "orders", 1)
	job.Create(t, "remote.storage.enable=true", shortLag)
	job.Produce(t, 1000)
	awaitTiered(t, redis, job)
	redis.Restart()
	redistest.Eventually(t, "the old broker to forget the topic", func() bool {
		topics, err := kadm.NewClient(manualClient(t, job.Seeds)).ListTopics(t.Context())
		return err == nil && !topics.Has("orders")
	})
	job.Options = []kgo.Opt{kgo.AllowAutoTopicCreation()}
	job.Produce(t, 200)
	if end := endOffset(t, job.Seeds, "orders"); end != 20 {
		t.Fatalf("the log ends at %d: it did not restart", end)
	}
	b.Upgrade()
	settings = append(settings, "--korvet.http.host=127.0.0.1", "--korvet.http.port="+strings.Split(b.HTTPAddr, ":")[1])
	if out, code := runCommand(t, settings, "doctor"); code == 0 || !strings.Contains(out, "restarted at offset 0") {
		t.Errorf("doctor exits with %d:\n%s", code, out)
	}

	page, err := os.ReadFile("../../docs/runbooks/restarted-log.md")
	if err != nil {
		t.Fatal(err)
	}
	resume := ""
	for line := range strings.Lines(string(page)) {
		switch args := strings.Fields(line); {
		case len(args) < 2 || args[0] != "korvet":
		case args[1] == "recover":
			b.Stop()
			_, resume, _ = strings.Cut(harness.Command(t, slices.Concat(args[1:], settings)...), "\n  korvet ")
			b.Restart()
		case slices.Contains(args, "|"):
			pipe, file := slices.Index(args, "|"), filepath.Join(t.TempDir(), "records")
			records := harness.Command(t, slices.Concat(args[1:pipe], []string{"--bootstrap-server", b.Addr})...)
			if err := os.WriteFile(file, []byte(records), 0o600); err != nil {
				t.Fatal(err)
			}
			harness.Command(t, append(args[pipe+2:], "--file", file, "--bootstrap-server", b.Addr)...)
		default:
			harness.Command(t, append(args[1:], "--bootstrap-server", b.Addr)...)
		}
	}
	job.Verify(t)
	if resume, _, _ = strings.Cut(resume, "\n"); resume != "topics --alter --topic orders --delete-config retention.ms" {
		t.Fatalf("recover resumes retention with %q", resume)
	}
	harness.Command(t, append(strings.Fields(resume), "--bootstrap-server", b.Addr)...)
	if out, _ := runCommand(t, settings, "doctor"); strings.Contains(out, "Redis has lost") || strings.Contains(out, "restarted at") {
		t.Errorf("after the repair:\n%s", out)
	}
}
