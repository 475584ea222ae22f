package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/bench/stats"
	"github.com/korvet-io/korvet/test/bench/system"
)

// The views measure times materialized views: their delay, the cost of a long history, and the cost of doing nothing.

const (
	idleViews = 100
	// idleViewsFor includes a tick of the storage worker, which has the views' topics to visit too.
	idleViewsFor = time.Minute

	delayRecords = 300 // in a round
	delayPause   = 67 * time.Millisecond

	// Both histories have the same traffic, so the long one has more hours.
	shortHistory  = 1_000_000
	salesPerHour  = 10_000
	salesPerBatch = 100
	// refreshesPerRound are timed together, because the kernel counts CPU time in hundredths of a second.
	refreshesPerRound = 10
	// salesPerCopy keeps the records that await their copy well within Redis.
	salesPerCopy = 2_000_000
)

var viewMetrics = []metric{
	{"views.idle.without", "views: CPU of a broker with 100 idle topics", percent, false},
	{"views.idle.with", "views: CPU of that broker with a view of each topic, due every second", percent, false},
	{"views.delay.p50", "views: from an acknowledgement to the view's consumer, p50", milliseconds, false},
	{"views.delay.p99", "views: from an acknowledgement to the view's consumer, p99", milliseconds, false},
	{"views.refresh.short", "views: CPU of a refresh of an hourly rollup, with a million rows of history", milliseconds, false},
	{"views.refresh.long", "views: CPU of a refresh of an hourly rollup, with the long history", milliseconds, false},
}

func (j *targetSet) views() {
	for _, system := range []string{"default", "default-batch"} {
		figure := func(metric string) float64 {
			value, _ := j.median(system, "views."+metric, scenario{})
			return value
		}
		if figure("delay.p99") == 0 {
			continue
		}

		j.add(system+": from a record to a view's consumer, p99", figure("delay.p99")/1000, 2, false, "s")
		j.add(system+": CPU of a rollup's refresh, with the long history", figure("refresh.long")/figure("refresh.short"), 2, false, "of the short")
		j.add(system+": CPU that 100 idle views add", 100*(figure("idle.with")-figure("idle.without")), 2, false, "% of a core")
	}
}

type viewMeasurement struct {
	sqlMeasurement
	client *kgo.Client
}

func (r *runner) runViews(ctx context.Context) error {
	if !r.wanted["views"] {
		return nil
	}
	readers, err := install(ctx, "readers", "cli")
	if err != nil {
		return fmt.Errorf("install DuckDB: %w", err)
	}

	r.note("the views measure covers the systems default and default-batch")
	for _, s := range r.systems {
		original, hasTier := s.(*system.Default)
		if !hasTier || original.Previous {
			continue
		}

		// The idle views get a broker with default ticks, and nothing else to do.
		quiet := *original
		quiet.Settings = slices.Concat([]string{"--korvet.sql.duckdb-dir=" + filepath.Join(readers, "duckdb")}, original.Settings)
		if err := r.withViews(ctx, &quiet, (*viewMeasurement).idle); err != nil {
			return fmt.Errorf("%s, idle views: %w", quiet.Name(), err)
		}

		busy := *original
		busy.Settings = slices.Concat(querySettings, quiet.Settings)
		if err := r.withViews(ctx, &busy, (*viewMeasurement).busy); err != nil {
			return fmt.Errorf("%s, views: %w", busy.Name(), err)
		}
	}
	return nil
}

func (r *runner) withViews(ctx context.Context, d *system.Default, part func(*viewMeasurement, context.Context) error) error {
	return r.withSystem(ctx, d, true, func(m *measurement, ctx context.Context) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(d.Address()), kgo.ProducerLinger(0))
		if err != nil {
			return err
		}
		defer client.Close()

		m.shape = scenario{}
		return part(&viewMeasurement{sqlMeasurement{measurement: m, broker: d}, client}, ctx)
	})
}

// cpu returns the seconds of the broker, its Redis and its DuckDB processes.
func (m *viewMeasurement) cpu() (float64, error) {
	return proc.CPUWithChildren(m.processes()["broker"])
}

// cpuOf returns the seconds that a function costs them.
func (m *viewMeasurement) cpuOf(work func() error) (float64, error) {
	before, errBefore := m.cpu()
	err := work()
	after, errAfter := m.cpu()
	return after - before, errors.Join(errBefore, err, errAfter)
}

var salesBegin = time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC)

// sell produces the sales with the numbers in [from, to), which are in the order of their times.
func (m *viewMeasurement) sell(ctx context.Context, topic string, from, to int) error {
	produced := kgo.AbortingFirstErrPromise(m.client)
	random := rand.New(rand.NewPCG(uint64(from), 3))
	for n := from; n < to; n++ {
		value := salesBegin.Add(time.Duration(n)*(time.Hour/salesPerHour)).AppendFormat([]byte(`{"sold_at":"`), time.RFC3339)
		value = fmt.Appendf(value, `","shop":%d,"cents":%d}`, random.IntN(10), random.IntN(10_000))
		m.client.Produce(ctx, &kgo.Record{Topic: topic, Value: value}, produced.Promise())
	}
	return produced.Err()
}

func (m *viewMeasurement) createSource(ctx context.Context, topic string) error {
	return m.admin().CreateTopic(ctx, m.system.Address(), topic, queryPartitions, 1, m.tableSettings("delete"))
}

func (m *viewMeasurement) createRollup(ctx context.Context, topic, interval string) error {
	_, err := m.viaAPI(ctx, fmt.Sprintf("CREATE MATERIALIZED VIEW %s_hourly WITH (key = 'hour, shop', refresh = '%s') AS "+
		"SELECT date_trunc('hour', sold_at) AS hour, shop, count(*) AS sales, sum(cents) AS cents FROM %[1]s GROUP BY 1, 2", topic, interval))
	return err
}

func (m *viewMeasurement) idle(ctx context.Context) error {
	steps := []struct {
		metric  string
		prepare func(topic string) error
	}{
		{"views.idle.without", func(topic string) error {
			return errors.Join(m.createSource(ctx, topic), m.sell(ctx, topic, 0, salesPerBatch))
		}},
		{"views.idle.with", func(topic string) error { return m.createRollup(ctx, topic, "1s") }},
	}

	for _, step := range steps {
		m.progress("%-7s %s", m.name, step.metric)
		for i := range idleViews {
			if err := step.prepare(fmt.Sprint("sales", i)); err != nil {
				return err
			}
		}
		if err := wait(ctx, m.IdleFor); err != nil {
			return err
		}

		seconds, err := m.cpuOf(func() error { return wait(ctx, idleViewsFor) })
		if err != nil {
			return err
		}
		m.add(step.metric, seconds/idleViewsFor.Seconds())
	}
	return nil
}

func (m *viewMeasurement) busy(ctx context.Context) error {
	if err := m.delay(ctx); err != nil {
		return err
	}
	return m.history(ctx)
}

// delay follows single sales in one hour and one shop, so that the view's count tells which of them it has.
func (m *viewMeasurement) delay(ctx context.Context) error {
	m.progress("%-7s views.delay", m.name)
	sale := func() error {
		return m.client.ProduceSync(ctx, &kgo.Record{Topic: "tills", Value: []byte(`{"sold_at":"2025-01-01T00:00:00Z","shop":1,"cents":1}`)}).FirstErr()
	}
	if err := errors.Join(m.createSource(ctx, "tills"), sale(), m.createRollup(ctx, "tills", "1s")); err != nil {
		return err
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(m.system.Address()), kgo.ConsumeTopics("tills_hourly"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer consumer.Close()

	for round := range m.Rounds {
		seen := make(chan []time.Time, 1)
		go func() { seen <- awaitSales(ctx, consumer, 1+round*delayRecords) }()

		var acknowledged []time.Time
		for range delayRecords {
			if err := errors.Join(wait(ctx, delayPause), sale()); err != nil {
				return err
			}
			acknowledged = append(acknowledged, time.Now())
		}

		var delays []int64
		for i, at := range <-seen {
			delays = append(delays, int64(at.Sub(acknowledged[i])))
		}
		quantiles := stats.QuantilesOf(delays)
		m.add("views.delay.p50", quantiles.P50)
		m.add("views.delay.p99", quantiles.P99)
	}
	return ctx.Err()
}

// awaitSales returns when the view has shown each of the delayRecords sales after some earlier ones, or fewer if ctx ends.
func awaitSales(ctx context.Context, consumer *kgo.Client, earlier int) (seen []time.Time) {
	for len(seen) < delayRecords && ctx.Err() == nil {
		for _, record := range consumer.PollFetches(ctx).Records() {
			var row struct{ Sales int }
			_ = json.Unmarshal(record.Value, &row) // The view's rows are JSON.
			for len(seen) < row.Sales-earlier {
				seen = append(seen, time.Now())
			}
		}
	}
	return seen
}

// history adds sales to both tables in turn, and refreshes their rollups.
func (m *viewMeasurement) history(ctx context.Context) error {
	sold := map[string]int{"short": shortHistory, "long": m.ViewRecords}
	for topic, sales := range sold {
		m.progress("%-7s filling %d rows of history", m.name, sales)
		if err := m.fillHistory(ctx, topic, sales); err != nil {
			return err
		}
	}

	m.progress("%-7s views.refresh", m.name)
	for round := range 1 + m.Rounds { // The first round warms DuckDB up.
		for _, topic := range rotated([]string{"short", "long"}, round) {
			seconds, err := m.cpuOf(func() error { return m.refreshRepeatedly(ctx, topic, sold[topic]) })
			if err != nil {
				return err
			}

			sold[topic] += refreshesPerRound * salesPerBatch
			if round > 0 {
				m.add("views.refresh."+topic, 1000*seconds/refreshesPerRound)
			}
		}
	}

	for topic, sales := range sold {
		total, err := m.viaAPI(ctx, "SELECT sum(sales) AS n FROM "+topic+"_hourly")
		if err != nil || total != "n\n"+strconv.Itoa(sales)+"\n" {
			return fmt.Errorf("the rollup of %s has %q of %d sales: %w", topic, total, sales, err)
		}
	}
	return nil
}

func (m *viewMeasurement) fillHistory(ctx context.Context, topic string, sales int) error {
	if err := m.createSource(ctx, topic); err != nil {
		return err
	}
	for from := 0; from < sales; from += salesPerCopy {
		if err := m.sell(ctx, topic, from, min(from+salesPerCopy, sales)); err != nil {
			return err
		}
		if err := m.copyNow(ctx, kadm.NewClient(m.client), topic); err != nil {
			return err
		}
	}

	if err := m.createRollup(ctx, topic, "1d"); err != nil {
		return err
	}
	return m.copyNow(ctx, kadm.NewClient(m.client), topic+"_hourly")
}

func (m *viewMeasurement) refreshRepeatedly(ctx context.Context, topic string, sold int) error {
	for i := range refreshesPerRound {
		if err := m.sell(ctx, topic, sold+i*salesPerBatch, sold+(i+1)*salesPerBatch); err != nil {
			return err
		}
		if _, err := m.viaAPI(ctx, "REFRESH MATERIALIZED VIEW "+topic+"_hourly"); err != nil {
			return err
		}
	}
	return nil
}
