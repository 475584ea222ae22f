package production

import (
	"context"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/test/harness"
)

// startTopology starts a parallel test on several Redis servers.
func startTopology(t *testing.T, profile harness.Profile) *harness.Production {
	if testing.Short() {
		t.Skip("starts several Redis servers")
	}
	t.Parallel()
	profile.FileTier = true
	return harness.StartProduction(t, profile)
}

func streamKey(topic string, partition int) string {
	return redisstream.StreamKey("korvet", topic, int32(partition))
}

func manualClient(t *testing.T, seeds []string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// runCommand runs korvet for up to three minutes, and returns its output and exit code.
func runCommand(t *testing.T, settings []string, args ...string) (string, int) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, harness.Binary(t), append(args, settings...)...)
	cmd.Env = append(cmd.Environ(), harness.AllowVolatile)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// commitOffset commits an offset of partition 0.
func commitOffset(t *testing.T, client *kgo.Client, group, topic string, offset int64) error {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, offset, -1)
	return kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets)
}

// trickle produces a job's records at a steady rate.
type trickle struct {
	t           *testing.T
	job         *harness.Job
	client      *kgo.Client
	sent, acked atomic.Int64
	committed   int64
	stop        func()
}

func startTrickle(t *testing.T, p *harness.Production, topic string, settings []string, options ...kgo.Opt) *trickle {
	l := &trickle{t: t, client: manualClient(t, p.Seeds(), append(options, kgo.ProducerLinger(0))...)}
	l.job = &harness.Job{Seeds: p.Seeds(), Topic: topic, Partitions: 4, Value: hexValues(100)}
	l.job.Create(t, settings...)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	l.stop = func() { cancel(); <-done }
	go func() {
		defer close(done)
		for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
			i := int(l.sent.Add(1) - 1)
			l.client.Produce(t.Context(), &kgo.Record{Topic: topic, Partition: int32(i % l.job.Partitions), Value: l.job.Value(i)}, func(_ *kgo.Record, err error) {
				if err == nil {
					l.acked.Add(1)
				}
			})
		}
	}()
	return l
}

// checkProgress waits for further acknowledgements, checks that the previous commit stands, and makes another.
func (l *trickle) checkProgress() {
	l.t.Helper()
	topic, target := l.job.Topic, l.sent.Load()+20
	redistest.Eventually(l.t, "acknowledgements from "+topic, func() bool { return l.acked.Load() >= target })
	redistest.Eventually(l.t, "the committed offset", func() bool {
		if l.committed == 0 {
			return true
		}
		offsets, err := kadm.NewClient(l.client).FetchOffsets(l.t.Context(), topic)
		if got, _ := offsets.Lookup(topic, 0); err == nil && got.At != l.committed {
			l.t.Fatalf("group %s is at %d after committing %d", topic, got.At, l.committed)
		}
		return err == nil
	})
	l.committed++
	redistest.Eventually(l.t, "a commit", func() bool { return commitOffset(l.t, l.client, topic, topic, l.committed) == nil })
}

// finish checks that the log has every record once and in order.
func (l *trickle) finish() {
	l.t.Helper()
	l.stop()
	redistest.Eventually(l.t, "all acknowledgements from "+l.job.Topic, func() bool { return l.acked.Load() == l.sent.Load() })
	l.job.Records = int(l.sent.Load())
	l.job.Verify(l.t)
}

// trickleLayouts loads a tiered topic of each layout, named after it, whose writes wait for all replicas.
func trickleLayouts(t *testing.T, p *harness.Production, options ...kgo.Opt) (checkProgress, finish func()) {
	var loads []*trickle
	for _, layout := range []string{"record", "batch", "shared"} {
		loads = append(loads, startTrickle(t, p, layout, []string{"storage.layout=" + layout, "remote.storage.enable=true", "min.insync.replicas=3"}, options...))
	}
	each := func(f func(*trickle)) func() {
		return func() {
			t.Helper()
			for _, l := range loads {
				f(l)
			}
		}
	}
	return each((*trickle).checkProgress), each((*trickle).finish)
}

// replacePrimary makes a key's primary fail until a replica has taken its place.
func replacePrimary(d redistest.Deployment, key string, fail, heal func(*redistest.Server)) {
	d.AwaitHealthy()
	old := d.Primary(key)
	fail(old)
	d.Primary(key)
	heal(old)
}
