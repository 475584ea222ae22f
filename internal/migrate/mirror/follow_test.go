package mirror_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/mirror"
)

func TestRunsFollowTopicsPartitionsSettingsAndDeletes(t *testing.T) {
	parallel(t)
	p := pair{t, start(t, "--korvet.storage.local.compression.codec=lz4"), start(t, fastTicks)}
	p.from.create("shop.a", 1, "retention.ms=5000000", "segment.bytes=2000000")
	p.from.create("other", 1)
	p.from.fill("shop.a", 1, 30)
	plan, err := p.open(p.options("shop.*")).Plan(bounded(t))
	check(t, err)
	if one := plan.Topics[0]; len(plan.Topics) != 1 || one.Offsets != 30 || fmt.Sprint(one.Configs) != "map[retention.ms:5000000]" ||
		plan.RedisBytes < 3000 || !strings.Contains(plan.NotMoved[0], "segment.bytes=2000000") || len(plan.Problems) > 0 {
		t.Errorf("plan %+v", plan)
	}
	if p.to.setting("shop.a", "mirror.enable") != "" {
		t.Error("the plan has created a topic")
	}

	first, second := p.follow(p.options("shop.*")), p.follow(p.options("shop.*"))
	p.same("shop.a")
	p.from.create("shop.b", 2)
	_, err = p.from.Admin.UpdatePartitions(t.Context(), 3, "shop.a")
	check(t, err)
	for range 5 {
		p.from.fill("shop.a", 3, 5)
		p.from.fill("shop.b", 2, 5)
	}
	p.same("shop.a")
	p.same("shop.b")
	if err := first(true); !errors.Is(err, context.Canceled) {
		t.Errorf("the killed run: %v", err)
	}
	p.from.deleteBefore("shop.a", 0, 40)
	check(t, p.from.alter("shop.a", "max.message.bytes", "100"))
	p.same("shop.a")
	await(t, "the changed setting", func() error {
		if got := p.to.setting("shop.a", "max.message.bytes"); got != "100" {
			return errors.New(got)
		}
		return nil
	})
	_, err = p.cutover("shop.*")
	check(t, err)
	if err := second(false); !errors.Is(err, migrate.ErrCutOver) {
		t.Errorf("the run during the cutover: %v", err)
	}
	if _, err = p.cutover("shop.*"); err != nil || p.to.setting("other", "cleanup.policy") != "" {
		t.Errorf("a repeated cutover: %v; or a topic was copied that does not match", err)
	}
}

func TestCommitsAreCopiedUntilTheGroupMoves(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("t", 1)
	p.from.fill("t", 1, 30)
	p.from.commit("g", "t", 20)
	p.from.commit("beyond", "t", 99)
	end := p.follow(p.options("t"))
	p.to.awaitCommit("g", "t", 20)
	p.to.awaitCommit("beyond", "t", 30)
	p.from.commit("g", "t", 10) // a reset
	p.to.awaitCommit("g", "t", 10)

	consumer := p.to.open(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	records := consumer.PollRecords(bounded(t), 5).Records()
	if len(records) != 5 || records[0].Offset != 10 {
		t.Fatalf("the group continues with %v", records)
	}
	check(t, consumer.CommitRecords(t.Context(), records...))
	consumer.Close()
	late := p.from.open(kgo.ConsumerGroup("late"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	records = late.PollRecords(bounded(t), 8).Records()
	check(t, late.CommitRecords(t.Context(), records[3]))
	_, err := p.cutover("t")
	expectError(t, err, "groups late have members at the source")
	o := mirror.CutoverOptions{CutoverOptions: migrate.CutoverOptions{SkipActive: true}}
	_, err = p.open(p.options("t")).Cutover(bounded(t), o)
	check(t, err)
	expectError(t, end(false), "cut over")
	check(t, late.CommitRecords(t.Context(), records[7]))
	late.Close()
	result, err := p.cutover("t")
	check(t, err)
	for group, want := range map[string]int64{"g": 15, "late": 8} {
		fetched, err := p.to.Admin.FetchOffsets(t.Context(), group)
		if got := fetched["t"][0].At; err != nil || got != want {
			t.Errorf("group %s is at %d, want %d: %v, %+v", group, got, want, err, result.Groups)
		}
	}
}

func TestATopicStopsIfItsSourceCannotBeContinued(t *testing.T) {
	parallel(t)
	p := startPair(t)
	topics := []string{"shorter", "regrown", "recreated", "deleted", "expired", "app-repartition", "fine"}
	for _, topic := range topics {
		p.from.create(topic, 1)
		p.from.fill(topic, 1, 20)
	}
	p.from.broker.Redis.Do("SAVE")
	p.from.fill("shorter", 1, 10)
	p.from.fill("regrown", 1, 10)
	check(t, p.catchUp(p.options("*")))
	p.from.rewind()
	p.from.fill("regrown", 1, 30)
	_, err := p.from.Admin.DeleteTopics(t.Context(), "recreated", "deleted")
	check(t, err)
	await(t, "the new topic", func() error {
		_, err := p.from.Admin.CreateTopic(t.Context(), 1, 1, nil, "recreated")
		return err
	})
	for _, topic := range topics[4:] {
		p.from.fill(topic, 1, 10)
	}
	p.from.deleteBefore("expired", 0, 25)
	p.from.deleteBefore("app-repartition", 0, 25)
	p.from.create("foreign", 1)
	p.to.create("foreign", 1)

	err = p.catchUp(p.options("*"))
	status, statusErr := p.open(p.options("*")).Status(bounded(t), mirror.StatusOptions{})
	check(t, statusErr)
	for topic, want := range map[string]string{
		"shorter": "truncated: it ends at offset 20", "regrown": "truncated: the records at offset 20 differ",
		"recreated": "deleted and created again", "deleted": "deleted at the source", "foreign": "no mirror of this source",
		"expired": "offsets 20 to 24 expired",
	} {
		expectError(t, err, want)
		if !slices.ContainsFunc(status.Topics, func(s mirror.TopicStatus) bool {
			return s.Topic == topic && s.State == mirror.Stopped && strings.Contains(s.Problem, want)
		}) {
			t.Errorf("the status of %s lacks %q: %+v", topic, want, status.Topics)
		}
	}
	if got := fmt.Sprint(p.to.bounds("expired")); got != "[0] [20]" {
		t.Errorf("the stopped topic has the offsets %s", got)
	}
	p.same("fine")
	p.same("app-repartition")
	_, err = p.cutover("fine", "regrown")
	expectError(t, err, "topic regrown is stopped")

	o := p.options("expired")
	o.SkipExpired = true
	check(t, p.catchUp(o))
	p.same("expired")
}

func TestRecordsThatTheTargetLosesAreCopiedAgain(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("t", 2)
	p.from.fill("t", 2, 10)
	end := p.follow(p.options("t"))
	p.same("t")
	p.to.broker.Redis.Do("SAVE")
	p.from.transact("t", 2, true, false)
	p.same("t")
	p.to.rewind()
	p.from.fill("t", 1, 10) // the other partition stays idle
	p.same("t")
	expectError(t, end(true), "canceled")
}

func TestRetentionOfAMirrorIsItsSourcesUnlessItHasItsOwn(t *testing.T) {
	parallel(t)
	p := pair{t, start(t), start(t, fastTicks)}
	for _, topic := range []string{"follows", "longer", "shorter"} {
		p.from.create(topic, 1)
		p.from.fill(topic, 1, 20)
		p.from.deleteBefore(topic, 0, 5)
	}
	check(t, p.catchUp(p.options("follows")))
	check(t, p.to.alter("follows", "retention.ms", "1"))
	for topic, setting := range map[string]string{"longer": "retention.ms=-1", "shorter": "retention.ms=1"} {
		o := p.options(topic)
		o.Configs = configs(setting)
		check(t, p.catchUp(o))
	}
	await(t, "the target's own retention", func() error {
		if starts, _ := p.to.bounds("shorter"); !slices.Equal(starts, []int64{20}) {
			return fmt.Errorf("it starts at %v", starts)
		}
		return nil
	})
	check(t, p.sameBounds("follows"))
	p.from.deleteBefore("longer", 0, 15)
	check(t, p.catchUp(p.options("longer")))
	if got := fmt.Sprint(p.to.bounds("longer")); got != "[5] [20]" || p.to.setting("longer", "retention.ms") != "-1" {
		t.Errorf("the topic with its own retention has the offsets %s", got)
	}
}

func TestCutoverRefusesADifferenceAndABusySource(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("damaged", 1)
	p.from.create("revived", 1, "cleanup.policy=compact")
	p.from.create("open", 1)
	p.from.fill("damaged", 1, 40)
	check(t, p.from.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "revived", Key: []byte("gone"), Value: []byte("v")}).FirstErr())
	p.from.fill("revived", 1, 40)
	check(t, p.catchUp(p.options("*")))
	for c, topic := range map[*cluster]string{p.to: "damaged", p.from: "revived"} { // as if a tombstone had come and gone
		c.broker.Redis.Do("XTRIM", "korvet:storage:local:"+topic+":0", "MAXLEN", map[string]string{"damaged": "39", "revived": "40"}[topic])
		c.broker.Restart()
	}
	_, err := p.cutover("damaged", "revived")
	expectError(t, err, "damaged differs from its source in 1 record: partition 0: only the source has a record at offset 0")
	expectError(t, err, "revived differs from its source in 1 record: partition 0: only one side has the record at offset 0")

	producer := p.from.open(kgo.TransactionalID("open"), kgo.TransactionTimeout(5*time.Minute))
	check(t, producer.BeginTransaction())
	check(t, producer.ProduceSync(bounded(t), &kgo.Record{Topic: "open"}).FirstErr())
	_, err = p.cutover("open")
	expectError(t, err, "topics open are still written to at the source, or have a transaction open")
	for _, topic := range []string{"damaged", "revived", "open"} {
		if p.to.setting(topic, "mirror.enable") != "true" {
			t.Errorf("%s was cut over", topic)
		}
	}
	o := p.options("*")
	o.To = o.From
	_, err = mirror.Open(t.Context(), o)
	expectError(t, err, "the same cluster")
}

func TestBatchesAboveTheTargetsLimitAreSplit(t *testing.T) {
	parallel(t)
	p := pair{t, start(t, "--korvet.storage.layout=batch"), start(t, "--korvet.broker.max-batch-decompressed-bytes=1MiB")}
	p.from.create("t", 1, "max.message.bytes=8000000")
	producer := p.from.open(kgo.ProducerBatchMaxBytes(4<<20), kgo.ManualFlushing())
	for range 20 {
		producer.Produce(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 100<<10)}, nil)
	}
	check(t, producer.Flush(bounded(t)))
	check(t, p.catchUp(p.options("t")))
	check(t, p.sameBounds("t"))
	checked, err := p.open(p.options("t")).Verify(bounded(t))
	if check(t, err); checked[0].Records != 20 {
		t.Errorf("verified %+v", checked)
	}
}
