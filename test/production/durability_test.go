package production

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// These are the rows of the table in docs/reference/redis-servers.md. A kill does not drop the page cache as a power failure would.
func TestWhatARedisCrashLoses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		args        string
		between     func(*redistest.Server) // the first and the second 100 records
		least, most int
	}{
		"no persistence": {"", func(*redistest.Server) {}, 0, 0},
		"snapshots":      {"", func(s *redistest.Server) { s.Do("SAVE") }, 100, 100},
		"everysec":       {"--appendonly yes --appendfsync everysec", func(*redistest.Server) { time.Sleep(2 * time.Second) }, 100, 200},
		"always":         {"--appendonly yes --appendfsync always", func(*redistest.Server) {}, 200, 200},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, job := startDurabilityJob(t, redistest.Start(t, strings.Fields(c.args)...))
			c.between(b.Redis)
			job.Produce(t, 1e4)
			if left := crashAndCount(t, b, job); left < c.least || left > c.most {
				t.Errorf("%d records are left, want %d to %d", left, c.least, c.most)
			}
		})
	}
}

// startDurabilityJob starts a broker and produces 100 records.
func startDurabilityJob(t *testing.T, redis *redistest.Server, args ...string) (*harness.Broker, *harness.Job) {
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: args})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "events", Partitions: 1, Value: hexValues(100)}
	job.Create(t)
	job.Produce(t, 1e4)
	return b, job
}

// crashAndCount kills and restarts Redis and the broker, and verifies the records that are left.
func crashAndCount(t *testing.T, b *harness.Broker, job *harness.Job) int {
	b.Redis.Kill()
	b.Kill9()
	b.Redis.Restart()
	b.Restart()
	admin := kadm.NewClient(manualClient(t, job.Seeds))
	var err error
	redistest.Eventually(t, "the end offset", func() bool {
		job.Records, err = logEnd(t, admin, job.Topic)
		return err == nil || errors.Is(err, kerr.UnknownTopicOrPartition)
	})
	if err != nil {
		return 0
	}
	job.Verify(t)
	return job.Records
}

func logEnd(t *testing.T, admin *kadm.Client, topic string) (int, error) {
	ends, err := admin.ListEndOffsets(t.Context(), topic)
	return int(ends[topic][0].Offset), errors.Join(err, ends.Error())
}

func TestEndOffsetDoesNotGoBackAfterATakeover(t *testing.T) {
	t.Parallel()
	primary := redistest.Start(t)
	replica := primary.Replica()
	b := harness.Start(t, harness.Options{Own: true, Redis: primary, Args: []string{"--korvet.redis.replicas=1"}})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "events", Partitions: 1, Value: hexValues(100)}
	job.Create(t, "min.insync.replicas=2")
	job.Produce(t, 1e4)
	replica.Pause()
	b.Restart()
	admin := kadm.NewClient(manualClient(t, job.Seeds, kgo.RequestRetries(0)))
	for _, want := range []error{kerr.OffsetNotAvailable, nil} {
		redistest.Eventually(t, fmt.Sprint("the error ", want), func() bool {
			end, err := logEnd(t, admin, job.Topic)
			if err == nil && end != job.Records {
				t.Fatalf("the end offset is %d after %d records were acknowledged", end, job.Records)
			}
			return errors.Is(err, want)
		})
		replica.Resume()
	}
}

func TestWaitAOFAcknowledgesOnlyWhatIsSynced(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t, "--appendonly", "yes", "--appendfsync", "everysec")
	if strings.Contains(redis.Text("WAITAOF", "0", "0", "1"), "unknown command") { // `.ci/run full` repeats this test on a newer server
		expectRefusedStart(t, "wait-aof=true uri="+redis.URI(), "use Redis 7.2 or later")
		return
	}
	expectRefusedStart(t, "wait-aof=true uri="+redistest.Start(t).URI(), "appendonly yes")
	b, job := startDurabilityJob(t, redis, "--korvet.redis.wait-aof=true")
	client := manualClient(t, job.Seeds)
	redis.Do("CONFIG", "SET", "appendfsync", "no")
	acked := make(chan error, 1)
	client.Produce(t.Context(), &kgo.Record{Topic: job.Topic, Value: job.Value(100)}, func(_ *kgo.Record, err error) { acked <- err })
	redistest.Eventually(t, "the append", func() bool { return redis.Text("XLEN", streamKey(job.Topic, 0)) == "101" })
	if err := commitOffset(t, client, "g", job.Topic, 1); err == nil || len(acked) > 0 {
		t.Fatalf("without a sync: commit error %v, %d records answered", err, len(acked))
	}
	job.Verify(t) // consumers do not see it either
	redis.Do("CONFIG", "SET", "appendfsync", "everysec")
	redistest.Eventually(t, "the acknowledgement", func() bool { return len(acked) > 0 })
	if err, left := <-acked, crashAndCount(t, b, job); err != nil || left != 101 {
		t.Errorf("error %v, %d records are left", err, left)
	}
}

func TestMetadataChangesWaitForTheReplica(t *testing.T) {
	t.Parallel()
	primary := redistest.Start(t)
	replica := primary.Replica()
	first := exec.CommandContext(t.Context(), harness.Binary(t), "users", "create", "first", "--password-stdin", "--redis-uri", primary.URI(), "--korvet.redis.replicas=1")
	first.Stdin = strings.NewReader("a long password\n")
	if out, err := first.CombinedOutput(); err != nil {
		t.Fatalf("create a user before any broker: %v\n%s", err, out)
	}
	_, job := startDurabilityJob(t, primary, "--korvet.redis.replicas=1", "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:ANONYMOUS")
	for _, name := range []string{"confirmed", "unconfirmed"} {
		(&harness.Job{Seeds: job.Seeds, Topic: "old-" + name, Partitions: 1}).Create(t)
	}
	for _, name := range []string{"confirmed", "unconfirmed"} {
		var wg sync.WaitGroup
		for what, change := range metadataChanges(t.Context(), name) {
			admin := kadm.NewClient(manualClient(t, job.Seeds, kgo.RequestRetries(0)))
			wg.Go(func() {
				if err := change(admin); (err == nil) != (name == "confirmed") {
					t.Errorf("%s %s: error %v", name, what, err)
				}
			})
		}
		wg.Wait()
		replica.Pause()
	}
}

func metadataChanges(ctx context.Context, name string) map[string]func(*kadm.Client) error {
	return map[string]func(*kadm.Client) error{
		"creation": func(a *kadm.Client) error {
			_, err := a.CreateTopic(ctx, 1, 1, nil, name)
			return err
		},
		"deletion": func(a *kadm.Client) error {
			_, err := a.DeleteTopic(ctx, "old-"+name)
			return err
		},
		"new partition": func(a *kadm.Client) error {
			r, err := a.CreatePartitions(ctx, 1, "events")
			return errors.Join(err, r.Error())
		},
		"commit": func(a *kadm.Client) error {
			offsets := kadm.Offsets{}
			offsets.AddOffset("events", 0, int64(len(name)), -1)
			return a.CommitAllOffsets(ctx, "g", offsets)
		},
		"user": func(a *kadm.Client) error {
			r, err := a.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
			return errors.Join(err, r.Error())
		},
		"ACL": func(a *kadm.Client) error {
			r, err := a.CreateACLs(ctx, kadm.NewACLs().Allow("User:"+name).Topics("events").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
			if err != nil {
				return err
			}
			return r[0].Err
		},
	}
}
