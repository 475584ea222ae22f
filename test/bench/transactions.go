package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/test/bench/system"
)

const (
	measuredCommits   = 500
	unmeasuredCommits = 50
	commitInterval    = 100 * time.Millisecond
)

func (r *runner) transactionScenarios() []scenario {
	return []scenario{{Size: r.Sizes[0], Partitions: 1, Producers: 1}, {Size: r.Sizes[0], Partitions: 10, Producers: 1}}
}

// runTransactions measures commit latency, and throughput with and without transactions.
func (r *runner) runTransactions(ctx context.Context) error {
	for round := -r.Warmup; round < r.Rounds && r.wanted["transactions"]; round++ {
		for _, s := range rotated(r.systems, round+r.Warmup) {
			if s.Name() == "shared" { // each flush waits for an upload, which takes longer than commitInterval
				continue
			}
			if err := r.withSystem(ctx, s, round >= 0, (*measurement).transactions); err != nil {
				return fmt.Errorf("round %d, %s, transactions: %w", round, s.Name(), err)
			}
		}
	}
	return nil
}

func (m *measurement) transactions(ctx context.Context) error {
	for _, m.shape = range m.transactionScenarios() {
		m.progress("%-7s transactions %s", m.name, m.shape)
		if err := m.commitLatency(ctx); err != nil {
			return err
		}
		idempotent, err := m.rateWithCommits(ctx, 0)
		if err != nil {
			return err
		}
		transactional, err := m.rateWithCommits(ctx, commitInterval)
		if err != nil {
			return err
		}
		m.add("transactions.rate", transactional)
		m.add("transactions.ratio", transactional/idempotent)
	}
	return nil
}

func (m *measurement) commitLatency(ctx context.Context) error {
	return m.withTopic(ctx, func(topic string) error {
		spec := m.spec("commit", topic)
		spec.Records, spec.Unmeasured = (measuredCommits+unmeasuredCommits)*m.shape.Partitions, unmeasuredCommits
		result, err := startClient(ctx, kafkaJob(spec))
		m.add("transactions.commit.p50", result.Acknowledged.P50)
		m.add("transactions.commit.p99", result.Acknowledged.P99)
		m.add("transactions.whole.p50", result.EndToEnd.P50)
		m.add("transactions.whole.p99", result.EndToEnd.P99)
		return err
	})
}

func (m *measurement) rateWithCommits(ctx context.Context, every time.Duration) (rate float64, err error) {
	err = m.withTopic(ctx, func(topic string) error {
		spec := m.spec("produce", topic)
		spec.Acks, spec.CommitEvery = "all", every
		result, err := startClient(ctx, kafkaJob(spec))
		rate = result.ProducedPerSecond
		return err
	})
	return rate, err
}

func transactionMetrics() []metric {
	return []metric{
		{"transactions.commit.p50", "commit after a flush, p50", milliseconds, false},
		{"transactions.commit.p99", "commit after a flush, p99", milliseconds, false},
		{"transactions.whole.p50", "whole transaction, back to back, p50", milliseconds, false},
		{"transactions.whole.p99", "whole transaction, back to back, p99", milliseconds, false},
		{"transactions.rate", "produce with a commit every 100 ms", perSecond, false},
		{"transactions.ratio", "the same, of idempotent produce", percent, false},
	}
}

// transactions compares commit latency with Kafka's, and transactional throughput with idempotent.
func (j *targetSet) transactions() {
	for _, of := range j.samples.order {
		hasChildRedis := strings.HasPrefix(of.System, "default")
		hasTargets := of.System != "kafka" && !hasChildRedis && !strings.HasSuffix(of.System, system.PreviousSuffix)
		if of.Metric != "transactions.ratio" || !hasTargets {
			continue
		}
		ratio, _ := j.median(of.System, of.Metric, of.Scenario)
		j.add(fmt.Sprintf("%s: a commit every 100 ms, %s", of.System, of.Scenario), ratio, 0.9, true, "of idempotent")
		if of.System == "korvet" {
			for _, q := range []string{"p50", "p99"} {
				j.ratio(fmt.Sprintf("commit %s, %s", q, of.Scenario), "transactions.commit."+q, "kafka",
					of.Scenario, 1, false)
			}
		}
	}
}
