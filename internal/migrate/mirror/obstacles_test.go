package mirror_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/migrate/mirror"
)

// put produces key=value pairs to partition 0. A key without a value is a tombstone.
func (c *cluster) put(topic string, pairs ...string) {
	c.t.Helper()
	var records []*kgo.Record
	for _, pair := range pairs {
		key, value, hasValue := strings.Cut(pair, "=")
		r := &kgo.Record{Topic: topic, Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		records = append(records, r)
	}
	check(c.t, c.Client.ProduceSync(bounded(c.t), records...).FirstErr())
}

// state returns what a consumer of partition 0 would know, and how many tombstones it has read.
func (c *cluster) state(topic string) (values map[string]string, tombstones int) {
	c.t.Helper()
	_, ends := c.bounds(topic)
	client := c.open(kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
	defer client.Close()
	values = map[string]string{}
	for ctx, next := bounded(c.t), int64(0); next < ends[0]; {
		fetches := client.PollFetches(ctx)
		check(c.t, fetches.Err())
		for r := range fetches.RecordsAll() {
			next = r.Offset + 1
			switch {
			case r.Attrs.IsControl():
			case r.Value == nil:
				delete(values, string(r.Key))
				tombstones++
			default:
				values[string(r.Key)] = string(r.Value)
			}
		}
	}
	return values, tombstones
}

func TestKeysAreDeletedAlthoughTheirTombstonesExpiredUncopied(t *testing.T) {
	parallel(t)
	p := pair{t, start(t, fastTicks), start(t)}
	p.from.create("t", 1, "cleanup.policy=compact", "delete.retention.ms=1", "min.cleanable.dirty.ratio=0")
	p.from.put("t", "kept=1", "deleted=1", "changed=1", "returns=1", "also deleted=1", "deleted late=1")
	o := p.options("t")
	o.Configs = configs("min.compaction.lag.ms=86400000")
	check(t, p.catchUp(o))

	p.from.put("t", "new=1", "deleted", "changed=2", "returns", "brief=1", "brief", "also deleted", "last=1")
	await(t, "the removal of the tombstones", func() error {
		p.from.put("t", "last=1")
		if _, tombstones := p.from.state("t"); tombstones > 0 {
			return errors.New("some are left")
		}
		return nil
	})
	check(t, p.from.alter("t", "delete.retention.ms", "86400000"))
	p.from.put("t", "returns=2", "deleted late", "last=2")
	check(t, p.catchUp(o))
	const want = "map[changed:2 kept:1 last:2 new:1 returns:2]"
	if got, tombstones := p.to.state("t"); fmt.Sprint(got) != want || tombstones > 3 {
		t.Errorf("the mirror has %v and %d tombstones, want %s", got, tombstones, want)
	}
	_, err := p.cutover("t")
	check(t, err)
}

func TestARecordThatTheTargetRefusesIsNamedAndCanBeSkipped(t *testing.T) {
	parallel(t)
	p := pair{t, start(t), start(t, "--korvet.broker.max-batch-decompressed-bytes=1MiB")}
	p.from.create("t", 1, "max.message.bytes=8000000")
	p.from.put("t", "a=1", "b=2")
	producer := p.from.open(kgo.ProducerBatchMaxBytes(4 << 20))
	check(t, producer.ProduceSync(bounded(t), &kgo.Record{Topic: "t", Value: make([]byte, 2<<20)}).FirstErr())
	p.from.put("t", "c=3")

	o := p.options("t")
	const advice = "the limit that the target's log names; to continue without it, pass --skip-records t:0:2-2"
	expectLines(t, "before the first run", p.status(o).Problems, "begin with --run")
	expectError(t, p.catchUp(o), advice)
	expectLines(t, "the status of another process", p.status(o).Problems, advice)
	if _, ends := p.to.bounds("t"); !slices.Equal(ends, []int64{2}) {
		t.Errorf("the mirror ends at %v", ends)
	}

	skip, err := mirror.ParseSkip("t:0:2-2")
	check(t, err)
	o.Skips = []mirror.Skip{skip}
	expectLines(t, "the status with the skip", p.status(o).Problems)
	_, err = p.open(o).Cutover(bounded(t), mirror.CutoverOptions{})
	check(t, err)
	if got, _ := p.to.state("t"); fmt.Sprint(got) != "map[a:1 b:2 c:3]" || p.sameBounds("t") != nil {
		t.Errorf("the target has %.100v", got)
	}
}

func TestPlanAndStatusNameMissingRightsAndDeletedRecords(t *testing.T) {
	parallel(t)
	from, to := start(t), startSecured(t, "root", "mover")
	p := pair{t, from, to.as(t, to.broker, "mover")}
	for _, topic := range []string{"t", "trimmed"} {
		from.create(topic, 1)
		from.fill(topic, 1, 5)
	}
	to.allow("User:mover", "*", kadm.OpCreate, kadm.OpRead, kadm.OpWrite, kadm.OpAlter, kadm.OpDescribeConfigs)
	check(t, p.catchUp(p.options("trimmed")))
	from.commit("g", "t", 2)
	plan, err := p.open(p.options("t")).Plan(bounded(t))
	check(t, err)
	expectLines(t, "the plan", plan.Problems, "lacks ALTER_CONFIGS on the topics t:", "lacks READ on group g")

	to.deleteBefore("trimmed", 0, 2)
	expectLines(t, "the status", p.status(p.options("trimmed")).Problems,
		"offsets 0 to 1 were deleted at the target", "lacks DELETE on the topics trimmed", "lacks ALTER_CONFIGS")
}

func TestAMirrorKeepsItsProtection(t *testing.T) {
	const protection = "deletion.protection.enable"
	parallel(t)
	p := startPair(t)
	for _, topic := range []string{"follows", "longer"} {
		p.from.create(topic, 1)
		p.from.fill(topic, 1, 20)
		p.from.deleteBefore(topic, 0, 5)
	}

	check(t, p.catchUp(p.options("follows")))
	check(t, p.to.alter("follows", protection, "true"))
	p.from.deleteBefore("follows", 0, 10)
	o := p.options("longer")
	o.Configs = configs("retention.ms=-1", protection+"=true")
	check(t, p.catchUp(o))
	_, err := p.open(p.options("*")).Cutover(bounded(t), mirror.CutoverOptions{})
	check(t, err)

	check(t, p.sameBounds("follows"))
	if got := p.to.setting("follows", protection) + " " + p.to.setting("longer", protection); got != "true true" {
		t.Errorf("the protections are %s", got)
	}
}
