package migrate_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/mirror"
	"github.com/korvet-io/korvet/internal/migrate/topiccopy"
	"github.com/korvet-io/korvet/test/harness"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bounded returns a context whose end fails the test. A mirror would retry without limit.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func startCluster(t *testing.T, opts ...kgo.Opt) *migrate.Cluster {
	broker := harness.Start(t, harness.Options{Own: true, RedisArgs: []string{"--appendonly", "no"}})
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(broker.Addr))...)
	check(t, err)
	t.Cleanup(client.Close)
	return migrate.NewCluster(client)
}

// withLaggingTarget runs a test once for each type of request, with a target that lags in its answers to that type.
// The source has newTopic, with one record and one group.
func withLaggingTarget(t *testing.T, keys []kmsg.Key, test func(t *testing.T, from, to *migrate.Cluster)) {
	if testing.Short() {
		t.Skip("starts several processes")
	}
	t.Parallel()

	from := startCluster(t)
	_, err := from.Admin.CreateTopic(bounded(t), 1, 1, nil, newTopic)
	check(t, err)
	check(t, from.Client.ProduceSync(bounded(t), &kgo.Record{Topic: newTopic}).FirstErr())
	offsets := kadm.Offsets{}
	offsets.AddOffset(newTopic, 0, 1, -1)
	check(t, from.Admin.CommitAllOffsets(bounded(t), "billing", offsets))

	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9) // later versions have no topic names to swap
	for _, key := range keys {
		t.Run(key.Name(), func(t *testing.T) {
			lagging := &laggingBroker{key: key}
			test(t, from, startCluster(t, kgo.Dialer(lagging.dial), kgo.MaxVersions(versions)))
			if !lagging.hasAnswered() {
				t.Error("no request has reached the lagging broker")
			}
		})
	}
}

func TestACopyWaitsForABrokerThatDoesNotKnowItsNewTopics(t *testing.T) {
	keys := []kmsg.Key{kmsg.Metadata, kmsg.DescribeConfigs, kmsg.ListOffsets, kmsg.OffsetCommit}
	withLaggingTarget(t, keys, func(t *testing.T, from, to *migrate.Cluster) {
		m, err := topiccopy.Open(bounded(t), topiccopy.Options{From: from, To: to, Source: newTopic, Target: newTopic})
		check(t, err)

		result, err := m.Cutover(bounded(t), migrate.CutoverOptions{})
		check(t, err)
		if result.Checked[0].Records != 1 || result.Groups[0].Done != "translated" {
			t.Errorf("cutover %+v, want one record and a translated group", result)
		}
	})
}

func TestAMirrorWaitsForABrokerThatDoesNotKnowItsNewTopic(t *testing.T) {
	keys := []kmsg.Key{kmsg.Metadata, kmsg.DescribeConfigs, kmsg.IncrementalAlterConfigs}
	withLaggingTarget(t, keys, func(t *testing.T, from, to *migrate.Cluster) {
		m, err := mirror.Open(bounded(t), mirror.Options{
			From: from, To: to, Topics: []string{newTopic}, Configs: map[string]*string{"retention.ms": new("-1")},
		})
		check(t, err)
		check(t, m.Copy(bounded(t), false))

		plan, err := m.Plan(bounded(t))
		check(t, err)
		if one := plan.Topics[0]; len(plan.Problems) > 0 || one.State != mirror.Mirroring || one.Layout == "" {
			t.Fatalf("problems %q and topic %+v, want a sound mirror with its settings", plan.Problems, one)
		}

		result, err := m.Cutover(bounded(t), mirror.CutoverOptions{})
		check(t, err)
		if len(result.Topics) != 1 || result.Checked[0].Records != 1 {
			t.Errorf("cutover %+v, want one topic with one record", result)
		}
	})
}

func TestAMirrorThatWasReallyDeletedIsCreatedAgain(t *testing.T) {
	withLaggingTarget(t, []kmsg.Key{kmsg.Metadata}, func(t *testing.T, from, to *migrate.Cluster) {
		m, err := mirror.Open(bounded(t), mirror.Options{From: from, To: to, Topics: []string{newTopic}})
		check(t, err)
		check(t, m.Copy(bounded(t), false))
		_, err = to.Admin.DeleteTopic(bounded(t), newTopic)
		check(t, err)

		check(t, m.Copy(bounded(t), false))
		if copied := m.Progress().Records; copied != 2 {
			t.Errorf("copied %d records, want the only one twice", copied)
		}
	})
}
