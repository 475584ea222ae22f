package production

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/test/harness"
)

// autoJob has records of 1,000 bytes for a topic that its producer creates.
func autoJob(seeds []string, topic string, values func(int) []byte) *harness.Job {
	return &harness.Job{
		Seeds: seeds, Topic: topic, Partitions: 1, Value: values, Options: []kgo.Opt{kgo.AllowAutoTopicCreation()},
	}
}

// tierSetting returns a topic's remote.storage.enable, and the names of its own settings.
func tierSetting(t *testing.T, admin *kadm.Client, topic string) (value string, own []string) {
	t.Helper()
	described, err := admin.DescribeTopicConfigs(t.Context(), topic)
	if err != nil || described[0].Err != nil {
		t.Fatalf("describe %s: %v, %v", topic, err, described)
	}
	for _, c := range described[0].Configs {
		if c.Key == "remote.storage.enable" {
			value = c.MaybeValue()
		}
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			own = append(own, c.Key)
		}
	}
	return value, own
}

func expectOutput(t *testing.T, settings []string, command string, want ...string) {
	t.Helper()
	out, _ := runCommand(t, settings, strings.Fields(command)...)
	for _, text := range want {
		if !strings.Contains(out, text) {
			t.Errorf("korvet %s lacks %q:\n%s", command, text, out)
		}
	}
}

// The only setting is the child's memory limit. The long form writes 2.5 GB through 256 MB.
func TestABrokerWithoutSettingsOutgrowsItsRedis(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	limit, size := "24MB", int64(20e6)
	if os.Getenv("KORVET_TEST_LONG") != "" {
		limit, size = "256MB", 420e6
	}
	dir := t.TempDir()
	b := harness.Start(t, harness.Options{Own: true, DataDir: dir, Args: []string{"--korvet.redis.child-maxmemory=" + limit}})
	seeds, values := []string{b.Addr}, hexValues(1000)
	admin := kadm.NewClient(manualClient(t, seeds))
	quiet, kept, state := autoJob(seeds, "quiet", values), autoJob(seeds, "kept", values), autoJob(seeds, "state", values)
	state.Partitions, state.Key = 3, func(i int) []byte { return fmt.Appendf(nil, "key-%d", i) }
	state.Create(t, "cleanup.policy=compact")
	kept.Create(t, "remote.storage.enable=false")
	quiet.Produce(t, 10_000)
	kept.Produce(t, size/10)
	if all, err := admin.ListTopicsWithInternal(t.Context()); err != nil || all.Has("__remote_log_metadata") {
		t.Errorf("topics before the overflow: %v, %v", all.Names(), err)
	}
	_, ownBefore := tierSetting(t, admin, "quiet")
	large := []*harness.Job{autoJob(seeds, "events", values), state, autoJob(seeds, "clicks", values)}
	for range 2 {
		for _, job := range large {
			p := job.Produce(t, size)
			t.Logf("%s: %.0f MB/s, longest pause %v", job.Topic, p.MBPerSecond(), p.LongestPause)
		}
	}
	for topic, want := range map[string]string{"events": "true", "state": "true", "quiet": "false", "kept": "false"} {
		if got, own := tierSetting(t, admin, topic); got != want || topic == "events" && !slices.Equal(own, ownBefore) {
			t.Errorf("%s has remote.storage.enable=%s and its own %v", topic, got, own)
		}
	}
	replaced, err := admin.AlterTopicConfigsState(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, "events")
	if err != nil || replaced[0].Err != nil {
		t.Fatalf("replace the settings: %v, %v", err, replaced)
	}
	awaitLog(t, b, "the topic overflows to the remote tier")
	awaitPage(t, b, "/topics/events", ">overflowed<", true)
	if n := b.Metric("korvet_storage_overflows_total"); n != 3 {
		t.Errorf("%v overflows were counted", n)
	}
	_, httpPort, _ := strings.Cut(b.HTTPAddr, ":")
	settings := []string{"--korvet.redis.data-dir=" + dir, "--korvet.http.host=127.0.0.1", "--korvet.http.port=" + httpPort}
	expectOutput(t, settings, "doctor", "because Redis ran short: clicks, events, state", "are free")
	expectOutput(t, settings, "tables list", "events", "state")
	expectOutput(t, settings, "config", "file://"+dir+"/tier")
	b.Restart()
	for _, job := range append(large, quiet, kept) {
		t.Logf("%s: read at %.0f MB/s", job.Topic, job.Verify(t).MBPerSecond())
	}
}

// removeRedisData deletes the append-only files of a stopped child Redis.
func removeRedisData(t *testing.T, dir string) {
	t.Helper()
	for _, name := range []string{"appendonlydir", "appendonly.aof"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOverflowedTopicsAreRecoveredFromTheDataDirectory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	dir := t.TempDir()
	b := harness.Start(t, harness.Options{Own: true, DataDir: dir, Args: []string{"--korvet.redis.child-maxmemory=16MB"}})
	seeds, values := []string{b.Addr}, hexValues(1000)
	autoJob(seeds, "forgotten", values).Produce(t, 1000)
	b.Stop()
	removeRedisData(t, dir)
	b.Restart() // a backup without tables does not stop it

	job := autoJob(seeds, "events", values)
	job.Produce(t, 30e6)
	b.Stop()
	removeRedisData(t, dir)
	_, redisPort, _ := strings.Cut(b.RedisAddr, ":")
	settings := []string{"--korvet.redis.child=true", "--korvet.redis.data-dir=" + dir, "--korvet.redis.port=" + redisPort}
	expectOutput(t, settings, "server --korvet.broker.host=127.0.0.1 --korvet.broker.port=0 --korvet.http.host=127.0.0.1 --korvet.http.port=0", recoverCure)
	harness.Command(t, append([]string{"recover"}, settings...)...)
	b.Restart()
	if job.Records = int(endOffset(t, seeds, "events")); job.Records < 10_000 {
		t.Fatalf("%d records were recovered", job.Records)
	}
	job.Produce(t, 1e6)
	job.Verify(t)
	if value, own := tierSetting(t, kadm.NewClient(manualClient(t, seeds)), "events"); value != "true" || slices.Contains(own, "remote.storage.enable") {
		t.Errorf("remote.storage.enable=%s, own settings %v", value, own)
	}
}

func TestManySmallTopicsOverflowOnSeveralBrokersAndShards(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{
		Brokers: 2, FileTier: true, MaxMemory: "16mb", Topology: harness.Cluster, Replicas: harness.NoReplicas,
		Args: []string{"--korvet.storage.remote.overflow=true"},
	})
	var jobs []*harness.Job
	values := hexValues(1000)
	for i := range 40 {
		job := autoJob(p.Seeds(), fmt.Sprint("small-", i), values)
		job.Partitions = 3
		job.Create(t)
		job.Produce(t, 1.5e6)
		jobs = append(jobs, job)
	}
	for _, job := range jobs {
		job.Verify(t)
	}
	if n := p.Metric("korvet_storage_overflows_total"); n == 0 || n > 40 {
		t.Errorf("%v topics overflowed", n)
	}
}

func TestOverflowContinuesAcrossAFailover(t *testing.T) {
	p := startTopology(t, harness.Profile{
		Topology: harness.Cluster, MaxMemory: "24mb", Args: []string{"--korvet.storage.remote.overflow=true"},
	})
	job := autoJob(p.Seeds(), "state", hexValues(1000))
	job.Key = func(i int) []byte { return fmt.Appendf(nil, "key-%d", i) }
	job.Create(t, "cleanup.policy=compact")
	job.Produce(t, 25e6)
	awaitLog(t, p.Brokers[0], "the topic overflows to the remote tier")
	p.Deployment.Failover(streamKey(job.Topic, 0))
	job.Produce(t, 25e6)
	job.Verify(t)
}
