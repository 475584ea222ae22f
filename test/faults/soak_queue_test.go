package faults

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/faults/queue"
	"github.com/korvet-io/korvet/test/harness"
)

// startQueues reads two of the topics as share groups.
func (s *soak) startQueues() {
	s.queues = map[*soakTopic]*queue.Queue{}
	for _, topic := range s.topics {
		if topic.name != "batch" && topic.name != "compacted-tiered" {
			continue
		}
		q, err := queue.Start(s.t.Context(), queue.Config{
			Brokers: s.Seeds(), Group: "queue-" + topic.name, Topic: topic.name, Partitions: soakPartitions, Seed: s.rnd.Uint64(),
			Options: s.clientOptions,
		})
		s.must(err)
		s.t.Cleanup(q.Abort)
		s.queues[topic], s.watches = q, append(s.watches, q.Watch)
	}
}

func (s *soak) checkQueues() {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	for topic, q := range s.queues {
		run, reported, err := q.Finish(ctx)
		s.logErrors("queue-"+topic.name, reported)
		s.must(err)
		s.requireOK("queue-"+topic.name, checker.CheckQueue(run, topic.run.Final))
	}
}

// The soak's queue survives a killed broker, and its checker notices when the stored state is damaged meanwhile.
func TestQueueWorkloadNoticesDamagedState(t *testing.T) {
	t.Parallel()
	const shares = "korvet:storage:shares:{korvet:storage:local:jobs:0}"
	for name, c := range map[string]struct {
		state string
		want  []checker.Kind
	}{
		"intact":  {},
		"rewound": {"0 -1 0 0", []checker.Kind{checker.Repeated}},
		"skipped": {"1000000 -1 0 0", []checker.Kind{checker.Unprocessed}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			must := (&soak{world: &world{t: t}}).must
			ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
			defer cancel()
			b := harness.Start(t, harness.Options{Own: true})
			must(probe.Broker(b.Addr).CreateTopic("jobs", 1, nil))
			l, err := load.Start(ctx, load.Config{
				Brokers: []string{b.Addr}, Topic: "jobs", Partitions: 1, Idempotent: 1, Consumers: 1, Rate: 200,
				Interval: 50 * time.Millisecond, Acks: kgo.AllISRAcks(),
			})
			must(err)
			defer l.Abort()
			q, err := queue.Start(ctx, queue.Config{Brokers: []string{b.Addr}, Group: "workers", Topic: "jobs", Partitions: 1})
			must(err)
			defer q.Abort()
			await := func(stalled func() []string) {
				redistest.Eventually(t, "progress", func() bool { return len(stalled()) == 0 })
			}
			await(q.Watch())
			if b.Kill9(); c.state != "" {
				b.Redis.Do("HSET", shares, "s:workers", c.state, "c:workers", "") // without its claim, a late write fails
			}
			b.Restart()
			await(l.Watch())
			result, err := l.Finish(ctx)
			must(err)
			run, _, err := q.Finish(ctx)
			must(err)
			report := checker.CheckQueue(run, result.Run.Final)
			var kinds []checker.Kind
			for _, f := range report.Faults {
				kinds = append(kinds, f.Kind)
			}
			if !slices.Equal(slices.Compact(kinds), c.want) {
				t.Errorf("%v, want faults of the kinds %v", report, c.want)
			}
		})
	}
}
