package production

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// crashRig is a broker with default settings and the topic t. Its Redis has an append-only file, and gives korvet no
// right to rewrite it.
type crashRig struct {
	*harness.Broker
	t *testing.T
}

func startCrashRig(t *testing.T, args ...string) *crashRig {
	redis := redistest.Start(t, append(redistest.RecommendedUser(), "--appendonly", "yes", "--appendfsync", "no")...)
	return startCrashRigOn(t, redis, args...)
}

func startCrashRigOn(t *testing.T, redis *redistest.Server, args ...string) *crashRig {
	r := &crashRig{harness.Start(t, harness.Options{Own: true, Redis: redis, Args: args}), t}
	r.must(kadm.NewClient(r.client()).CreateTopic(t.Context(), 1, 1, nil, "t"))
	return r
}

func (r *crashRig) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *crashRig) client(options ...kgo.Opt) *kgo.Client {
	return manualClient(r.t, []string{r.Addr}, options...)
}

// produce sends n records, and returns them as "offset value".
func (r *crashRig) produce(name string, n int) (acknowledged []string) {
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: "t", Value: fmt.Append(nil, name, i)})
	}
	r.must(nil, r.client(kgo.ProducerLinger(time.Second)).ProduceSync(r.t.Context(), records...).FirstErr())

	for _, sent := range records {
		acknowledged = append(acknowledged, fmt.Sprintf("%d %s", sent.Offset, sent.Value))
	}
	return acknowledged
}

// expect polls until a consumer has got all of some records.
func (r *crashRig) expect(consumer *kgo.Client, want []string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()

	var got []string
	for slices.ContainsFunc(want, func(w string) bool { return !slices.Contains(got, w) }) {
		if ctx.Err() != nil {
			r.t.Fatalf("the consumer got %q, want %q", got, want)
		}
		consumer.PollFetches(ctx).EachRecord(func(read *kgo.Record) {
			got = append(got, fmt.Sprintf("%d %s", read.Offset, read.Value))
		})
	}
}

func (r *crashRig) losses() []metadata.Loss {
	losses, err := metadata.ReadLosses(r.t.Context(), r.Redis.Client(), "korvet")
	r.must(losses, err)
	return losses
}

// awaitCheck waits until a survivor has checked the stop of a broker.
func (r *crashRig) awaitCheck(id string) {
	redistest.Eventually(r.t, "the check of broker "+id, func() bool {
		return !strings.Contains(r.Redis.Text("HGET", "korvet:broker:nodes", id), "redis_run")
	})
}

func TestATornAppendReplacesNoAcknowledgedRecord(t *testing.T) {
	rigs := map[string]func(*testing.T) *crashRig{"cluster": func(t *testing.T) *crashRig {
		redis := redistest.StartCluster(t, "--appendonly", "yes", "--appendfsync", "no", "--rename-command", "BGREWRITEAOF", "")
		return startCrashRigOn(t, redis, "--korvet.redis.cluster=true")
	}}
	for _, layout := range harness.Layouts {
		rigs[layout.String()] = func(t *testing.T) *crashRig { return startCrashRig(t, harness.LayoutArgs(t, layout)...) }
	}

	for name, start := range rigs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := start(t)
			want := r.produce("old", 10)
			r.produce("torn", 10)
			r.Kill9()

			// The file ends in the append's last command, which stores the state.
			file := r.Redis.ReadAOF()
			r.Redis.RestartWithAOF(file[:bytes.LastIndex(file, []byte("\r\nsizes\r\n"))])
			r.Restart()
			want = append(want, r.produce("new", 10)...)

			// A running broker meets the second restart, and one with an empty cache reads the log.
			r.Redis.Restart()
			want = append(want, r.produce("later", 1)...)
			if log := r.Logs(); !strings.Contains(log, "removed the beginning of an append") || strings.Contains(log, "cannot protect") {
				t.Error("the broker's log does not show a complete repair")
			}
			r.Restart()
			r.expect(r.client(kgo.ConsumeTopics("t")), want)
		})
	}
}

func TestAPowerFailureIsReportedAndAGroupSkipsNothing(t *testing.T) {
	t.Parallel()
	r := startCrashRig(t)
	withoutLeaderEpochs := kgo.MaxVersions(kversion.V2_0_0())
	member := r.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), withoutLeaderEpochs,
		kgo.FetchMaxWait(100*time.Millisecond))
	r.expect(member, r.produce("old", 10))
	r.must(nil, member.CommitUncommittedOffsets(t.Context()))

	onDisk := r.Redis.ReadAOF()
	lostFrom := time.Now().UnixMilli()
	r.expect(member, r.produce("lost", 5))
	member.PauseFetchTopics("t") // until the log has grown past its position again
	r.Kill9()
	r.Redis.RestartWithAOF(onDisk)
	r.Restart()

	reused := r.produce("new", 8)
	member.ResumeFetchTopics("t")
	r.expect(member, reused)

	losses := r.losses()
	if len(losses) != 1 || losses[0].Kind != metadata.Crash {
		t.Fatalf("the losses are %+v, want one crash", losses)
	}
	if l := losses[0]; l.SinceMs == 0 || l.SinceMs > lostFrom || l.TimeMs < lostFrom {
		t.Errorf("%+v does not cover the lost records, of %d", l, lostFrom)
	}
	p := &harness.Production{Brokers: []*harness.Broker{r.Broker}, Settings: []string{"--korvet.redis.uri=" + r.Redis.URI()}}
	awaitDoctor(t, p, 1, "as in a power failure")
	awaitPage(t, r.Broker, "/", "Acknowledged writes may be lost", true)
}

// That happens in a broker's first seconds, and for minutes on a Redis that has only snapshots.
func TestALossIsReportedIfRedisHasLostTheRegistrationToo(t *testing.T) {
	t.Parallel()
	r := startCrashRig(t)
	r.Stop()
	stopped := time.Now().UnixMilli()
	onDisk := r.Redis.ReadAOF()

	r.Restart()
	lostFrom := time.Now().UnixMilli()
	r.produce("lost", 1)
	r.Stop()
	r.Restart()
	r.Kill9()
	r.Redis.RestartWithAOF(onDisk)
	r.Restart()

	losses := r.losses()
	if len(losses) != 1 || losses[0].SinceMs < stopped || losses[0].SinceMs > lostFrom {
		t.Fatalf("the losses are %+v, want one that begins between %d and %d", losses, stopped, lostFrom)
	}

	r.must(nil, metadata.AcknowledgeLosses(t.Context(), r.Redis.Client(), "korvet", losses))
	r.Stop()
	r.Restart()
	if again := r.losses(); len(again) > 0 {
		t.Errorf("an acknowledged loss has returned: %+v", again)
	}
}

func TestStopsThatLoseNothingAreNotReported(t *testing.T) {
	t.Parallel()
	r := startCrashRig(t)
	for name, stop := range map[string]func(){
		"a killed broker":             r.Kill9,
		"a killed Redis":              func() { r.Stop(); r.Redis.Restart() },
		"a shutdown with Redis first": func() { r.Redis.Shutdown(); r.Stop(); r.Redis.Restart() },
	} {
		stop()
		r.Restart()
		if losses := r.losses(); len(losses) > 0 {
			t.Fatalf("after %s: %+v", name, losses)
		}
	}

	r = startCrashRigOn(t, redistest.Start(t, "--appendonly", "yes", "--appendfsync", "always"))
	r.Kill9()
	r.Redis.Restart()
	r.Restart()
	if losses := r.losses(); len(losses) > 0 {
		t.Errorf("with appendfsync always: %+v", losses)
	}
}

func TestASurvivorReportsOnlyTheBrokerThatDiedWithRedis(t *testing.T) {
	t.Parallel()
	r := startCrashRig(t)
	start := func(id int) *harness.Broker {
		return harness.Start(t, harness.Options{Own: true, Redis: r.Redis, Args: []string{fmt.Sprint("--korvet.broker.id=", id)}})
	}
	early, late := start(7), start(8)

	early.Kill9()
	r.awaitCheck("7")
	late.Kill9()
	r.Redis.Restart()
	r.awaitCheck("8")
	if losses := r.losses(); len(losses) != 1 || !slices.Equal(losses[0].Brokers, []int32{8}) {
		t.Errorf("the losses are %+v, want one of broker 8", losses)
	}
}

func TestASurvivorReportsALostChangeWithoutReplicas(t *testing.T) {
	t.Parallel()
	r := startCrashRig(t)
	onDisk := r.Redis.ReadAOF()
	user := kadm.UpsertSCRAM{User: "u", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "p"}
	r.must(kadm.NewClient(r.client()).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}))

	r.Redis.RestartWithAOF(onDisk)
	redistest.Eventually(t, "the loss", func() bool { return r.Redis.Text("HLEN", "korvet:storage:losses") == "1" })
	if loss := r.losses()[0]; loss.Kind != metadata.RedisRewound {
		t.Errorf("the loss is %+v, want a rewind", loss)
	}
}

func TestAStopWhileTheRedisForRecordsIsDownIsReported(t *testing.T) {
	t.Parallel()
	records := redistest.Start(t, append(redistest.RecommendedUser(), "--appendonly", "yes", "--appendfsync", "no")...)
	r := startCrashRig(t, "--korvet.storage.local.redis.uri="+records.URI())
	onDisk := records.ReadAOF()
	r.produce("lost", 1)

	records.Kill()
	r.Stop()
	records.RestartWithAOF(onDisk)
	r.Restart()
	if losses := r.losses(); len(losses) != 1 || losses[0].Kind != metadata.Crash {
		t.Errorf("the losses are %+v, want one crash", losses)
	}
}

func TestALossOnAnotherServerAfterACleanStopIsReported(t *testing.T) {
	withAOF := []string{"--appendonly", "yes", "--appendfsync", "no"}
	for _, isCluster := range []bool{false, true} {
		t.Run(fmt.Sprint("cluster=", isCluster), func(t *testing.T) {
			t.Parallel()
			var records *redistest.Server
			if isCluster {
				records = redistest.StartCluster(t, withAOF...)
			} else {
				records = redistest.Start(t, append(redistest.RecommendedUser(), withAOF...)...)
			}
			r := startCrashRig(t, "--korvet.storage.local.redis.uri="+records.URI(),
				fmt.Sprint("--korvet.storage.local.redis.cluster=", isCluster))
			r.produce("kept", 1)
			r.Restart()
			if losses := r.losses(); len(losses) > 0 {
				t.Fatalf("after a clean restart: %+v", losses)
			}

			onDisk := records.ReadAOF()
			r.produce("lost", 1)
			r.Stop()
			records.RestartWithAOF(onDisk)
			r.Restart()
			redistest.Eventually(t, "the loss", func() bool { return len(r.losses()) > 0 })
			if losses := r.losses(); len(losses) != 1 || losses[0].Kind != metadata.Crash {
				t.Errorf("the losses are %+v, want one crash", losses)
			}
		})
	}
}

func TestABrokerThatWasShutDownWithRedisWithdrawsAnothersReport(t *testing.T) {
	t.Parallel()
	r := startCrashRig(t)
	other := harness.Start(t, harness.Options{Own: true, Redis: r.Redis, Args: []string{"--korvet.broker.id=7"}})
	r.Redis.Shutdown()
	other.Stop()
	r.Redis.Restart()
	r.awaitCheck("7")
	reported := r.losses()

	other.Restart()
	if left := r.losses(); len(reported) != 1 || len(left) > 0 {
		t.Errorf("of the losses %+v, %+v are left", reported, left)
	}
}
