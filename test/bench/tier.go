package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/korvet-io/korvet/test/bench/load"
)

// The tier measure covers only korvet. It measures how fast records are copied to a topic's table, and compares reads
// from the table with reads from the cache and from Redis.

const (
	tierSize = 100 // bytes of a record's value
	// tierSeeks is how many fetches at random offsets are timed.
	tierSeeks = 200
	// tierTimeout bounds how long records may take to leave Redis.
	tierTimeout = 5 * time.Minute
	// tierSegment is the size of segments: the last one stays in Redis.
	tierSegment = "16777216"
)

// runTier measures the tier in rounds.
func (r *runner) runTier(ctx context.Context) error {
	if !r.wanted["tier"] {
		return nil
	}
	path := r.TierPath
	if path == "" {
		path = "file://" + filepath.Join(r.dir, "tier")
	}
	for round := -r.Warmup; round < r.Rounds; round++ {
		measure := func(m *measurement, ctx context.Context) error { return m.tiers(ctx, round+r.Warmup) }
		for _, k := range r.korvets(round) {
			// korvet refuses an empty Redis with existing tables.
			place := fmt.Sprintf("%s/%s-%d", path, k.Name(), round+r.Warmup)
			tiered := withSettings(k, quickWorker, "--korvet.storage.worker.lease-duration=5s",
				"--korvet.storage.remote.path="+place, "--korvet.broker.tail-cache-bytes=1GB")
			if err := r.withSystem(ctx, tiered, round >= 0, measure); err != nil {
				return fmt.Errorf("%s, round %d, tier: %w", k.Name(), round, err)
			}
		}
	}
	return nil
}

// tiers takes one log through the tiers, and reads it in each.
func (m *measurement) tiers(ctx context.Context, round int) error {
	records := m.StorageVolume / 5 / tierSize
	return m.withStored(ctx, func(topic string) error {
		spec := m.storageSpec("produce", topic, records)
		spec.RecordSize = tierSize
		if _, err := m.client(ctx, "fill", spec); err != nil {
			return err
		}
		tail, err := m.readTier(ctx, "tail", spec, false)
		if err != nil {
			return err
		}
		if _, err := m.readTier(ctx, "redis", spec, true); err != nil {
			return err
		}
		end, err := m.copyTier(ctx, topic)
		if err != nil {
			return err
		}
		cold, err := m.readTier(ctx, "cold", spec, true)
		if err != nil {
			return err
		}
		m.add("tier.read.ratio", cold/tail)
		if err := m.seekTier(ctx, topic, end); err != nil {
			return err
		}
		return m.latencyWithTier(ctx, spec, round)
	}, "segment.bytes", tierSegment, "retention.ms", "-1", "local.retention.ms", "1")
}

// readTier reads the log from its start, after a broker restart if cold is set.
func (m *measurement) readTier(ctx context.Context, where string, spec load.Spec, cold bool) (float64, error) {
	if cold {
		if err := m.system.Cold(ctx); err != nil {
			return 0, err
		}
	}
	spec.Role = "consume"
	result, err := m.client(ctx, "tier: read, "+where, spec)
	m.add("tier.read."+where, result.ConsumedPerSecond)
	return result.ConsumedPerSecond, err
}

// copyTier enables the remote tier and waits until all sealed segments have left Redis. It returns the table's end
// offset.
func (m *measurement) copyTier(ctx context.Context, topic string) (end int64, err error) {
	m.progress("%-7s tier     copy", m.name)
	before, err := m.archived(ctx)
	if err != nil {
		return 0, err
	}
	if err := load.AlterTopic(ctx, m.system.Address(), topic, "remote.storage.enable", "true"); err != nil {
		return 0, err
	}
	for deadline := time.Now().Add(tierTimeout); ; {
		last, err := load.Offset(ctx, m.system.Address(), topic, load.LatestTiered)
		if err != nil {
			return 0, err
		}
		local, err := load.Offset(ctx, m.system.Address(), topic, load.EarliestLocal)
		if err != nil {
			return 0, err
		}
		lag, err := m.counter(ctx, "korvet_storage_archive_lag_segments")
		if err != nil && !errors.Is(err, errNoMetric) {
			return 0, err
		}
		if end = last + 1; end > 0 && local >= end && lag == 0 {
			break
		}
		if time.Now().After(deadline) {
			return 0, fmt.Errorf("topic %s has not left Redis within %v: the table ends at %d, Redis begins at %d",
				topic, tierTimeout, end, local)
		}
		if err := wait(ctx, 100*time.Millisecond); err != nil {
			return 0, err
		}
	}
	after, err := m.archived(ctx)
	if err != nil {
		return 0, err
	}
	m.add("tier.copy", float64(end)/(after-before))
	return end, nil
}

// archived returns the total time spent writing data files, in seconds.
func (m *measurement) archived(ctx context.Context) (float64, error) {
	took, err := m.counter(ctx, "korvet_storage_archive_seconds_sum")
	if errors.Is(err, errNoMetric) {
		return 0, nil
	}
	return took, err
}

// seekTier times fetches at random offsets: after a restart, with no file metadata cached, and then again.
func (m *measurement) seekTier(ctx context.Context, topic string, end int64) error {
	if err := m.system.Cold(ctx); err != nil {
		return err
	}
	for _, state := range []string{"first", "again"} {
		m.progress("%-7s tier     seeks, %s", m.name, state)
		took, err := load.Seeks(ctx, m.system.Address(), topic, end, tierSeeks)
		if err != nil {
			return err
		}
		m.add("tier.seek."+state+".p50", took.P50)
		m.add("tier.seek."+state+".p99", took.P99)
	}
	return nil
}

// tierMetrics lists what the tier measure records.
func tierMetrics() []metric {
	return []metric{
		{"tier.copy", "tier: copying one partition of 100 B, records by the time of data files", perSecond, false},
		{"tier.read.tail", "tier: read 100 B from the cache", perSecond, false},
		{"tier.read.redis", "tier: read 100 B from Redis", perSecond, false},
		{"tier.read.cold", "tier: read 100 B from the table", perSecond, false},
		{"tier.read.ratio", "tier: read from the table, of the cache's rate", count, false},
		{"tier.seek.first.p50", "tier: fetch at a random cold offset after a restart, p50", milliseconds, false},
		{"tier.seek.first.p99", "tier: fetch at a random cold offset after a restart, p99", milliseconds, false},
		{"tier.seek.again.p50", "tier: fetch at a random cold offset again, p50", milliseconds, false},
		{"tier.seek.again.p99", "tier: fetch at a random cold offset again, p99", milliseconds, false},
		{"tier.quiet.ack.p50", "tier: acknowledgement p50 at 30 % of capacity, no tier", milliseconds, false},
		{"tier.copied.ack.p50", "tier: acknowledgement p50 at 30 % of capacity, copying", milliseconds, false},
		{"tier.copied.ack.p99", "tier: acknowledgement p99 at 30 % of capacity, copying", milliseconds, false},
		{"tier.copied.ratio", "tier: p99 with copying, of that without", count, false},
		{
			"tier.busy.ack.p50", "tier: acknowledgement p50 at 30 % of capacity, copying and one cold reader",
			milliseconds, false,
		},
		{"tier.quiet.ack.p99", "tier: acknowledgement p99 at 30 % of capacity, no tier", milliseconds, false},
		{
			"tier.busy.ack.p99", "tier: acknowledgement p99 at 30 % of capacity, copying and one cold reader",
			milliseconds, false,
		},
		{"tier.p99.ratio", "tier: p99 with copying and a cold reader, of that without", count, false},
		{
			"tier.flatout.ack.p99",
			"tier: acknowledgement p99 at 30 % of capacity, copying and one cold reader as fast as it can",
			milliseconds, false,
		},
		{
			"tier.flatout.ratio", "tier: p99 with copying and a cold reader as fast as it can, of that without", count,
			false,
		},
		{"tier.json.ack.p99", "tier: acknowledgement p99 of JSON in 12 partitions, no tier", milliseconds, false},
		{"tier.typed.ack.p99", "tier: acknowledgement p99 of JSON in 12 partitions, typed columns", milliseconds, false},
		{"tier.typed.ratio", "tier: p99 with copying into typed columns, of that without", count, false},
	}
}
