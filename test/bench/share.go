package main

import (
	"context"
	"fmt"
)

// shareScenarios are the sizes of share groups that read one partition.
var shareScenarios = []scenario{{Members: 1}, {Members: 8}, {Members: 64}}

// runShare measures how fast share groups work off a backlog, and how long their acknowledgements take.
func (r *runner) runShare(ctx context.Context) error {
	for round := -r.Warmup; round < r.Rounds && r.wanted["share"]; round++ {
		for _, s := range rotated(r.systems, round+r.Warmup) {
			if err := r.withSystem(ctx, s, round >= 0, (*measurement).share); err != nil {
				return fmt.Errorf("round %d, %s, share groups: %w", round, s.Name(), err)
			}
		}
	}
	return nil
}

func (m *measurement) share(ctx context.Context) error {
	m.shape = scenario{Size: m.Sizes[0], Partitions: 1, Producers: 1}
	return m.withTopic(ctx, func(topic string) error {
		spec := m.spec("produce", topic)
		spec.BatchBytes = javaBatchBytes // a member takes whole batches
		if _, err := startClient(ctx, kafkaJob(spec)); err != nil {
			return err
		}
		for _, m.shape = range shareScenarios {
			spec.Role, spec.Consumers = "share", m.shape.Members
			result, err := m.observe(ctx, "share", kafkaJob(spec))
			if err != nil {
				return err
			}
			m.add("share.rate", result.ConsumedPerSecond)
			m.add("share.ack.p99", result.Acknowledged.P99)
		}
		return nil
	})
}

func shareMetrics() []metric {
	return append(rateMetrics("share", "share group on one partition, records accepted"),
		metric{"share.ack.p99", "the same, acknowledgement p99", milliseconds, false})
}
