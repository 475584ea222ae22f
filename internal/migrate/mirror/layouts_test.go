package mirror_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

const fastTicks = "--korvet.storage.worker.tick-interval=1s"

var tiered = []string{"remote.storage.enable=true", "remote.storage.iceberg.target.lag.ms=1000", "local.retention.ms=1"}

func TestRecordsKeepTheirOffsetsInEveryLayout(t *testing.T) {
	parallel(t)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	p := pair{t, start(t, fastTicks), start(t, fastTicks, tier)}
	targets := map[string][]string{
		"record": nil, "zstd": {"storage.compression.type=zstd"}, "batch": {"storage.layout=batch"},
		"tiered-record": tiered, "tiered-batch": append([]string{"storage.layout=batch"}, tiered...),
		"tiered-shared": append([]string{"storage.layout=shared"}, tiered...),
	}
	for topic, settings := range targets {
		p.from.create(topic, 3)
		p.from.fill(topic, 3, 50)
		harness.Command(t, "topics", "alter", topic, "--config", "message.timestamp.type=LogAppendTime", "-b", p.from.broker.Addr)
		p.from.transact(topic, 2, true, false, false, true, false)
		p.from.deleteBefore(topic, 0, 23) // within a batch
		p.from.deleteBefore(topic, 2, 50) // all
		o := p.options(topic)
		o.Configs = configs(settings...)
		check(t, p.catchUp(o))
		check(t, p.sameBounds(topic))
		p.from.transact(topic, 2, false, true)
		check(t, p.catchUp(p.options(topic)))
		p.same(topic)
	}
	for topic := range targets {
		if strings.HasPrefix(topic, "tiered") {
			p.awaitTable(topic)
			out := harness.Command(t, "tables", "verify", topic, tier, "--korvet.redis.uri="+p.to.broker.Redis.URI())
			if !strings.Contains(out, " 0 problems") || strings.Count(out, "no records at") != strings.Count(out, "presumably transaction") {
				t.Errorf("tables verify %s:\n%s", topic, out)
			}
		}
	}
	p.to.broker.Restart() // nothing is cached any more
	result, err := p.cutover("*")
	check(t, err)
	if len(result.Topics) != len(targets) || result.Checked[0].Records != 77+30+30 {
		t.Errorf("the cutover reports %+v", result)
	}
	for topic := range targets {
		p.same(topic)
		p.sameSearches(topic)
		r := &kgo.Record{Topic: topic, Partition: 1}
		check(t, p.to.Client.ProduceSync(bounded(t), r).FirstErr())
		if _, ends := p.from.bounds(topic); r.Offset != ends[1] {
			t.Errorf("%s continues at offset %d, not at %d", topic, r.Offset, ends[1])
		}
	}
}

// awaitTable waits until the first two partitions are only in the table.
func (p pair) awaitTable(topic string) {
	await(p.t, "the table of "+topic, func() error {
		local, err := p.to.Admin.ListLocalLogStartOffsets(p.t.Context(), topic)
		if _, ends := p.to.bounds(topic); err == nil && (len(ends) < 2 || local[topic][0].Offset != ends[0] || local[topic][1].Offset != ends[1]) {
			err = fmt.Errorf("it is in Redis from %v on, and it ends at %v", offsetsOf(local, topic), ends)
		}
		return err
	})
}

// sameSearches checks that a search by time finds the first record that the source's committed ones would give.
func (p pair) sameSearches(topic string) {
	const ms = 1_700_000_980_000
	listed, err := p.to.Admin.ListOffsetsAfterMilli(p.t.Context(), ms, topic)
	check(p.t, errors.Join(err, listed.Error()))
	for _, line := range p.from.read(topic) {
		var partition, offset, timestamp int64
		_, err := fmt.Sscanf(line, "%d %d %d", &partition, &offset, &timestamp)
		if check(p.t, err); partition == 1 && timestamp >= ms {
			if got := listed[topic][1]; got.Offset != offset {
				p.t.Errorf("%s: found offset %d by time, want %d", topic, got.Offset, offset)
			}
			return
		}
	}
}

func TestCompactedTopicsKeepTheirGaps(t *testing.T) {
	parallel(t)
	p := pair{t, start(t, fastTicks), start(t, fastTicks, "--korvet.storage.remote.path=file://"+t.TempDir())}
	targets := map[string][]string{
		"record": nil, "tiered-batch": append([]string{"storage.layout=batch"}, tiered...),
		"tiered-shared": append([]string{"storage.layout=shared"}, tiered...),
	}
	for topic := range targets {
		p.from.create(topic, 2)
		p.from.fill(topic, 2, 300)
		p.from.deleteBefore(topic, 1, 5)
		check(t, errors.Join(p.from.alter(topic, "min.cleanable.dirty.ratio", "0"),
			p.from.alter(topic, "cleanup.policy", "compact")))
	}
	for topic, settings := range targets {
		await(t, "compaction at the source", func() error {
			if p.from.fill(topic, 2, 1); len(p.from.read(topic)) > 200 {
				return errors.New("too many records")
			}
			return nil
		})
		o := p.options(topic)
		o.Configs = configs(settings...)
		check(t, p.catchUp(o))
		check(t, p.sameBounds(topic))
		p.from.fill(topic, 2, 20)
	}
	check(t, p.catchUp(p.options("*")))
	p.awaitTable("tiered-batch")
	p.awaitTable("tiered-shared")
	_, err := p.cutover("*")
	check(t, err)
	for topic := range targets {
		check(t, p.sameBounds(topic))
		if from, to := newest(p.from.read(topic)), newest(p.to.read(topic)); !slices.Equal(from, to) || len(to) < 60 {
			t.Errorf("%s: the newest records of the keys are\n%q at the source, and\n%q at the target", topic, from, to)
		}
		if err := p.to.Client.ProduceSync(bounded(t), &kgo.Record{Topic: topic}).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%s took a record without a key after the cutover: %v", topic, err)
		}
	}
}

// newest returns the last line of each partition and key.
func newest(lines []string) (kept []string) {
	seen := map[string]bool{}
	for _, line := range slices.Backward(lines) {
		key := line[:1] + line[strings.Index(line, "[]byte{"):strings.Index(line, "}")]
		if !seen[key] {
			seen[key], kept = true, append(kept, line)
		}
	}
	return kept
}
