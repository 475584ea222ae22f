package upgrade

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestFormat5OpensWhole(t *testing.T) { requireOpensWhole(t, harness.Format5, 5) }

func TestTheTierOfFormat5MovesWhole(t *testing.T) {
	requireWholeAfter(t, harness.Format5, 5, func(in *installation) {
		target := "--korvet.storage.remote.path=file://" + t.TempDir() + "/a/longer/path"
		harness.MoveTier(t, []string{in.tier, "--redis-uri", in.broker.Redis.URI()}, []string{target}, in.broker)

		check(t, os.RemoveAll(strings.TrimPrefix(in.tier, "--korvet.storage.remote.path=file://")))
		in.tier = target
	})
}

// writeHistory leaves rows in a table whose records have expired.
func (in *installation) writeHistory() func() {
	job := in.job("years")
	job.Create(in.T, "remote.storage.enable=true", "retention.ms=500", topicconfig.TableRetention+"=-1")
	extend := func() {
		job.Produce(in.T, 1e4)
		want := fmt.Sprintf("history: about %d rows", job.Records)
		redistest.Eventually(in.T, "tables describe prints "+want, func() bool {
			out, _ := run(in.T, harness.Binary(in.T), "tables", "describe", job.Topic, in.tier, "--redis-uri", in.broker.Redis.URI())
			return strings.Contains(out, want)
		})
	}
	extend()

	return extend
}

func TestAClusteredTableOfFormat5IsContinued(t *testing.T) {
	old := oldRelease(t, harness.Format5)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	b := harness.Start(t, harness.Options{Own: true, Binary: old, Args: []string{tier, secondTicks, smallFiles}})
	job := clusteredJob(t, b)
	extendRuns(t, b, tier, job)

	b.Upgrade()
	job.Verify(t)
	extendRuns(t, b, tier, job)

	b.Restart() // empties the tail cache
	job.Verify(t)
	harness.Command(t, "tables", "verify", job.Topic, tier, "--redis-uri", b.Redis.URI())
}

func TestTheSettingsThatFormat5HasPinnedAreRecognized(t *testing.T) {
	const zstd = "--korvet.storage.local.compression.codec=zstd"
	old := oldRelease(t, harness.Format5)
	released := harness.Start(t, harness.Options{Own: true, Binary: old, Args: []string{zstd}})
	(&harness.Job{Seeds: []string{released.Addr}, Topic: "earlier", Partitions: 1}).Create(t)
	released.Stop()

	b := harness.Start(t, harness.Options{Own: true, Redis: released.Redis, Args: []string{zstd}})
	(&harness.Job{Seeds: []string{b.Addr}, Topic: "later", Partitions: 1}).Create(t)
	for _, topic := range must(kadm.NewClient(connect(t, b.Addr)).DescribeTopicConfigs(t.Context(), "earlier", "later"))(t) {
		check(t, topic.Err)
		for _, c := range topic.Configs {
			lostCodec := c.Key == "storage.compression.type" && c.MaybeValue() != "zstd"
			if lostCodec || c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
				t.Errorf("%s has %s=%s from %v", topic.Name, c.Key, c.MaybeValue(), c.Source)
			}
		}
	}
}
