package production

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/test/harness"
)

const tierOn = "remote.storage.enable=true"

// rewindRig is a cluster whose Redis returns to a snapshot.
type rewindRig struct {
	*testing.T
	*harness.Production
	tier string // the store's directory
}

func startRewindRig(t *testing.T, profile harness.Profile) *rewindRig {
	return newRewindRig(t, startTopology(t, profile))
}

// startSmallRewindRig starts one broker, also in a short run.
func startSmallRewindRig(t *testing.T, args ...string) *rewindRig {
	t.Parallel()
	return newRewindRig(t, harness.StartProduction(t, harness.Profile{FileTier: true, Args: args}))
}

func newRewindRig(t *testing.T, p *harness.Production) *rewindRig {
	_, tier, _ := strings.Cut(p.Settings[len(p.Settings)-1], "file://")
	return &rewindRig{t, p, tier}
}

func (r *rewindRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rewindRig) admin() *kadm.Client { return kadm.NewClient(manualClient(r.T, r.Seeds())) }

// topic creates a topic with 50 records, whose values differ from those of an earlier one with this name.
func (r *rewindRig) topic(name string, partitions int, settings ...string) *harness.Job {
	r.Helper()
	job := &harness.Job{Seeds: r.Seeds(), Topic: name, Partitions: partitions}
	mark := fmt.Sprintf("%p", job)
	job.Value = func(i int) []byte { return fmt.Appendf(nil, "%4s%06d", mark[len(mark)-4:], i) }
	job.Key = func(i int) []byte { return fmt.Append(nil, i) }
	job.Create(r.T, settings...)
	job.Produce(r.T, 500)
	return job
}

func (r *rewindRig) alter(topic string, settings ...string) {
	r.Helper()
	args := []string{"topics", "--alter", "--topic", topic, "--bootstrap-server", r.Seeds()[0]}
	for _, setting := range settings {
		args = append(args, "--config", setting)
	}
	harness.Command(r.T, args...)
}

func (r *rewindRig) delete(topic string) {
	r.Helper()
	_, err := r.admin().DeleteTopic(r.Context(), topic)
	r.must(err)
}

// tables counts the tables of a topic name in the store.
func (r *rewindRig) tables(topic string) int {
	found, err := filepath.Glob(r.tier + "/korvet/" + topic + "-*/metadata")
	r.must(err)
	return len(found)
}

func (r *rewindRig) awaitTables(topic string, n int) {
	r.Helper()
	redistest.Eventually(r.T, fmt.Sprint(n, " tables of ", topic), func() bool { return r.tables(topic) == n })
}

func (r *rewindRig) awaitBackup(what string, ready func(*recoveryfile.State) bool) {
	r.Helper()
	redistest.Eventually(r.T, "a backup with "+what, r.hasBackup(ready))
}

// hasBackup returns a function that reports whether the newest backup is ready.
func (r *rewindRig) hasBackup(ready func(*recoveryfile.State) bool) func() bool {
	r.Helper()
	store, err := objstore.Open(r.Context(), "file://"+r.tier, objstore.S3{})
	r.must(err)
	archive := recoveryfile.NewArchive(store, "file://"+r.tier+"/korvet/")
	return func() bool {
		found, err := archive.Newest(r.Context(), "")
		return err == nil && found.State != nil && ready(found.State)
	}
}

func (r *rewindRig) awaitBackupOf(topic string) {
	r.Helper()
	r.awaitBackup(topic, func(s *recoveryfile.State) bool {
		return slices.ContainsFunc(s.Topics, func(t recoveryfile.Topic) bool { return t.Name == topic })
	})
}

// rewind restarts Redis from its snapshot, with the brokers running or killed.
func (r *rewindRig) rewind(restart bool) {
	for _, b := range r.Brokers {
		if restart {
			b.Kill9()
		}
	}
	r.Redis.Restart()
	for _, b := range r.Brokers {
		if restart {
			b.Restart()
		}
	}
}

// continues checks that producers, who may create topics, append after the records that each job has, and that all are
// read.
func (r *rewindRig) continues(jobs ...*harness.Job) {
	r.Helper()
	for _, job := range jobs {
		job.Options = []kgo.Opt{kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1)}
		job.Produce(r.T, 200)
		job.Verify(r.T)
	}
}

func (r *rewindRig) setting(topic, name string) string {
	r.Helper()
	described, err := r.admin().DescribeTopicConfigs(r.Context(), topic)
	r.must(err)
	for _, c := range described[0].Configs {
		if c.Key == name {
			return c.MaybeValue()
		}
	}
	return ""
}

func (r *rewindRig) doctor() string {
	out, _ := runDoctor(r.T, r.Production)
	return out
}

func TestTopicsOutliveARewindOfRedis(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ restart, noBackup bool }{
		"running brokers": {}, "restarted brokers": {restart: true}, "no backup": {restart: true, noBackup: true},
	} {
		t.Run(name, func(t *testing.T) {
			args := []string{fmt.Sprint("--korvet.storage.remote.recovery-file.enabled=", !c.noBackup)}
			if c.noBackup { // changed settings reach a table at the worker's tick
				args = append(args, "--korvet.storage.worker.tick-interval=1s")
			}
			r := startRewindRig(t, harness.Profile{Brokers: 2, Args: args})
			tiered, idle := r.topic("tiered", 2), r.topic("idle", 1)
			grown := r.topic("grown", 1, tierOn, shortLag)
			kept := r.topic("kept", 1, tierOn, shortLag, "retention.ms=3600000")
			deleted, replaced := r.topic("deleted", 1, tierOn, shortLag), r.topic("replaced", 3, tierOn, shortLag)
			awaitTiered(t, r.Redis, grown, kept, deleted, replaced)
			r.Redis.Do("SAVE")

			r.delete("deleted")
			r.delete("replaced")
			r.awaitTables("deleted", 0)
			r.awaitTables("replaced", 0)
			replaced = r.topic("replaced", 2, tierOn, shortLag)
			created := r.topic("created", 2, tierOn, shortLag)
			compacted := r.topic("compacted", 1, tierOn, shortLag, "cleanup.policy=compact")
			r.alter("tiered", tierOn, shortLag)
			r.alter("idle", tierOn, shortLag)
			r.alter("kept", "retention.ms=-1")
			tiered.Produce(t, 300)
			kept.Produce(t, 300)
			updated, err := r.admin().UpdatePartitions(t.Context(), 2, "grown")
			r.must(errors.Join(err, updated.Error()))
			added := func() int64 {
				client := manualClient(t, r.Seeds(), kgo.UnknownTopicRetries(-1))
				var record *kgo.Record
				redistest.Eventually(t, "a record in the added partition", func() bool {
					client.ForceMetadataRefresh()
					record = &kgo.Record{Topic: "grown", Partition: 1}
					return client.ProduceSync(t.Context(), record).FirstErr() == nil
				})
				return record.Offset
			}
			added()
			jobs := []*harness.Job{created, replaced, tiered, idle, compacted, kept}
			awaitTiered(t, r.Redis, jobs...)
			redistest.Eventually(t, "the copy of the added partition", func() bool {
				return r.Redis.Text("HGET", redisstream.NewKeys("korvet", "grown", 1).Segments, "tiered") == "1"
			})
			if c.noBackup {
				empty := redistest.Start(t)
				redistest.Eventually(t, "the new retention in the table", func() bool {
					out, _ := runCommand(t, r.Settings, "recover", "--dry-run", "--json", "--redis-uri", empty.URI())
					return !strings.Contains(out, "3600000")
				})
			} else {
				r.topic("last", 1)
				r.awaitBackupOf("last")
			}

			r.rewind(c.restart)
			r.continues(jobs...)
			if offset := added(); offset != 1 {
				t.Errorf("the added partition continues at %d", offset)
			}
			if got := r.setting("kept", "retention.ms"); got != "-1" {
				t.Errorf("retention.ms is %s", got)
			}
			awaitTiered(t, r.Redis, jobs...)
			for _, job := range jobs {
				if n := r.tables(job.Topic); n != 1 {
					t.Errorf("%s has %d tables", job.Topic, n)
				}
			}
			out := r.doctor()
			if strings.Contains(out, "Redis has") || strings.Contains(out, "older than") ||
				strings.Contains(out, "retention is suspended") != c.noBackup {
				t.Errorf("doctor says:\n%s", out)
			}
			if c.noBackup {
				return
			}
			topics, err := r.admin().ListTopics(t.Context())
			if err != nil || topics.Has("deleted") || !topics.Has("last") {
				t.Errorf("the topics are %v, %v", topics.Names(), err)
			}
			r.topic("after", 1)
			r.awaitBackupOf("after")
		})
	}
}

func TestSchemasSettingsACLsAndCommitsOutliveARewindOfRedis(t *testing.T) {
	r := startRewindRig(t, harness.Profile{Args: []string{
		quickBackup, "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:ANONYMOUS",
	}})
	ctx, admin, registry := t.Context(), r.admin(), registryOf(t, r.Brokers[0])
	allow := func(user string) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow(user).AllowHosts().Topics("events").Operations(kadm.OpRead).
			ResourcePatternType(kadm.ACLPatternLiteral)
	}
	register := func(name string) int {
		id, err := registry.RegisterSchema(ctx, name, enumSchema(name), -1, -1)
		r.must(err)
		return id
	}
	events, plain := r.topic("events", 1, tierOn, shortLag), r.topic("plain", 1)
	_, err := admin.CreateACLs(ctx, allow("User:revoked"))
	r.must(err)
	register("removed")
	r.commit("old", "events", 10)
	format := r.Redis.Text("HGET", "korvet:meta", "format")
	r.Redis.Do("HSET", "korvet:meta", "format", "3") // as before an upgrade
	r.Redis.Do("SAVE")

	events.Produce(t, 500)
	plain.Produce(t, 500)
	awaitTiered(t, r.Redis, events)
	_, err = admin.DeleteACLs(ctx, allow("User:revoked"))
	r.must(err)
	_, err = admin.CreateACLs(ctx, allow("User:granted"))
	r.must(err)
	_, err = admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("-1")}})
	r.must(err)
	_, err = registry.DeleteSubject(ctx, "removed", sr.SoftDelete)
	r.must(err)
	id := register("forgotten")
	r.commit("old", "events", 90)
	r.commit("new", "plain", 80) // beyond the records that Redis will have
	r.awaitBackup("the last changes", func(s *recoveryfile.State) bool {
		return len(s.Groups) == 2 && strings.Contains(fmt.Sprint(s.Hashes[recoveryfile.Schemas]), ":forgotten")
	})

	r.rewind(true)
	if got := r.Redis.Text("HGET", "korvet:meta", "format"); got != format {
		t.Errorf("the format is %s, want %s", got, format)
	}
	if got, err := registry.SchemaTextByID(ctx, id); got != enumSchema("forgotten").Schema {
		t.Errorf("id %d has %q, %v", id, got, err)
	}
	if subjects, err := registry.Subjects(ctx); !slices.Equal(subjects, []string{"forgotten"}) {
		t.Errorf("the subjects are %v, %v", subjects, err)
	}
	if acls := r.Redis.Do("HKEYS", "korvet:acls"); !strings.Contains(acls.String(), "granted") || strings.Contains(acls.String(), "revoked") {
		t.Errorf("the ACLs are %s", acls.String())
	}
	if got := r.setting("events", "retention.ms"); got != "-1" {
		t.Errorf("the default retention is %s", got)
	}
	// The consumer begins where its group has committed, which Redis's log has not reached.
	consumer := manualClient(t, r.Seeds(), kgo.ConsumerGroup("old"), kgo.ConsumeTopics("events"))
	fetches := consumer.PollRecords(ctx, 1)
	r.must(fetches.Err())
	if first := fetches.Records()[0]; first.Offset != 90 {
		t.Errorf("the group continues at %d", first.Offset)
	}
	if offsets, err := r.admin().FetchOffsets(ctx, "new"); err != nil || offsets["plain"][0].At != 50 {
		t.Errorf("the new group has %v, %v", offsets, err)
	}
}

func TestAForgottenTableWaitsForAStoreThatIsDown(t *testing.T) {
	r := startRewindRig(t, harness.Profile{})
	tiered, plain := r.topic("tiered", 1), r.topic("plain", 1)
	r.Redis.Do("SAVE")
	r.alter("tiered", tierOn, shortLag)
	tiered.Produce(t, 500)
	created := r.topic("created", 1, tierOn, shortLag)
	awaitTiered(t, r.Redis, tiered, created)

	r.must(os.Rename(r.tier, r.tier+".away"))
	r.rewind(false)
	r.continues(plain)
	redistest.Eventually(t, "the note in /readyz", func() bool {
		_, body := r.Brokers[0].Get("/readyz")
		return strings.Contains(body, "Redis may be older than the object store")
	})
	expectRetriableError(t, r.Brokers[0], "tiered")
	if _, err := r.admin().CreateTopic(t.Context(), 1, 1, nil, "created"); err == nil {
		t.Error("another topic took the name of the forgotten one")
	}
	r.must(os.Rename(r.tier+".away", r.tier))
	r.continues(tiered, created)
}

func TestTablesThatConflictWithLaterRecordsAreKeptAndReported(t *testing.T) {
	r := startRewindRig(t, harness.Profile{})
	b, tiered := r.Brokers[0], r.topic("tiered", 1)
	earlier := r.topic("replaced", 1)
	r.Redis.Do("SAVE")
	r.alter("tiered", tierOn, shortLag)
	tiered.Produce(t, 500)
	r.delete("replaced")
	later := r.topic("replaced", 1, tierOn, shortLag)
	awaitTiered(t, r.Redis, tiered, later)

	catchUp := r.rewindWithoutStore()
	r.continues(earlier)
	r.must(manualClient(t, r.Seeds()).ProduceSync(t.Context(), &kgo.Record{Topic: "tiered"}).FirstErr())
	catchUp()
	earlier.Verify(t)
	out := r.doctor()
	if !strings.Contains(out, "forgotten a table of this topic") || !strings.Contains(out, "returned to an earlier topic") {
		t.Errorf("doctor says:\n%s", out)
	}

	r.delete("tiered")
	r.delete("replaced")
	redistest.Eventually(t, "the deletions", func() bool { return r.Redis.Text("HLEN", "korvet:topics:deleting") == "0" })
	b.Stop()
	r.Recover()
	b.Restart()
	r.continues(tiered, later)
}

func TestARecreatedTopicOutlivesARewindOfTheRedisForMessages(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several Redis servers")
	}
	messages := redistest.Start(t)
	r := startRewindRig(t, harness.Profile{Args: []string{"--korvet.storage.local.redis.uri=" + messages.URI()}})
	r.topic("replaced", 1)
	messages.Do("SAVE")
	r.delete("replaced")
	job := r.topic("replaced", 1, tierOn, shortLag)
	awaitTiered(t, messages, job)
	messages.Restart()
	r.continues(job)
}

func TestTopicsOutliveARewindOfOneShard(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"korvet:topics", "korvet:storage:tables"} {
		t.Run(key, func(t *testing.T) {
			r := startRewindRig(t, harness.Profile{Topology: harness.Cluster, Replicas: harness.NoReplicas})
			tiered, shard := r.topic("tiered", 1), r.Deployment.Primary(key)
			shard.Do("SAVE")
			r.alter("tiered", tierOn, shortLag)
			tiered.Produce(t, 300)
			created := r.topic("created", 1, tierOn, shortLag)
			for _, job := range []*harness.Job{tiered, created} {
				awaitTiered(t, r.Deployment.Primary(streamKey(job.Topic, 0)), job)
			}
			shard.Restart()
			r.Deployment.AwaitHealthy()
			r.continues(tiered, created)
			if r.tables("tiered") != 1 || r.tables("created") != 1 || r.setting("tiered", "remote.storage.enable") != "true" {
				t.Errorf("the topics have %d and %d tables", r.tables("tiered"), r.tables("created"))
			}
		})
	}
}
