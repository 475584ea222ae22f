package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/bench/stats"
	"github.com/korvet-io/korvet/test/bench/system"
)

// The lookups measure fills a compacted topic that has a table. Clients then look up random keys as fast as they can, while
// a producer updates random keys and the worker copies those. Every response is checked against what was acknowledged.

const (
	lookupTopic      = "accounts"
	lookupPartitions = 6
	lookupClients    = 20
	// lookupLag is the table's target lag in ms, which is short so that each round sees copies.
	lookupLag = "5000"
	// One look-up in freshEvery asks for the key that was acknowledged last.
	freshEvery = 10
)

type lookupOptions struct {
	Keys       int           `json:"keys"`
	UpdateRate int           `json:"update_rate"`
	For        time.Duration `json:"for"`
}

func (o *lookupOptions) defineFlags(flags *flag.FlagSet) {
	flags.IntVar(&o.Keys, "lookup-keys", 10_000_000, "keys of the topic in the lookups measure")
	flags.IntVar(&o.UpdateRate, "lookup-update-rate", 5000, "records per second that arrive during the lookups measure")
	flags.DurationVar(&o.For, "lookup-for", 10*time.Second, "how long a round of the lookups measure lasts")
}

func (o *lookupOptions) validate() error {
	if o.Keys < 1 || o.UpdateRate < 1 || o.For < time.Second {
		return errors.New("lookup-keys and lookup-update-rate must be at least 1, lookup-for at least 1s")
	}
	return nil
}

var lookupMetrics = []metric{
	{"lookups.rate", "look-ups by key, by 20 clients", perSecond, false},
	{"lookups.p50", "look-ups by key: p50", milliseconds, false},
	{"lookups.p99", "look-ups by key: p99", milliseconds, false},
	{"lookups.max", "look-ups by key: the slowest", milliseconds, false},
	{"lookups.first", "look-ups by key: the first, which builds the index", milliseconds, false},
	{"lookups.cpu.broker", "look-ups by key: the broker's CPU time for each, with the updates", milliseconds, false},
	{"lookups.cpu.redis", "look-ups by key: Redis's CPU time for each, with the updates", milliseconds, false},
	{"lookups.resident", "look-ups by key: the broker's resident memory", megabytes, false},
}

func (j *targetSet) lookups() {
	for _, system := range []string{"default", "default-batch"} {
		if rate, measured := j.median(system, "lookups.rate", scenario{}); measured {
			j.add(system+": look-ups by key", rate, 1000, true, "a second")
		}
		if p99, measured := j.median(system, "lookups.p99", scenario{}); measured {
			j.add(system+": p99 of look-ups by key", p99, 50, false, "ms")
		}
	}
}

type lookupMeasurement struct {
	*measurement
	broker   *system.Default
	producer *kgo.Client
	http     *http.Client

	versions []atomic.Int64 // by key, the highest that was acknowledged
	lastKey  atomic.Int64   // the one that was acknowledged last
}

func (r *runner) runLookups(ctx context.Context) error {
	if !r.wanted["lookups"] {
		return nil
	}

	r.note("the lookups measure covers the systems default and default-batch")
	for _, s := range r.systems {
		original, hasTier := s.(*system.Default)
		if !hasTier || original.Previous {
			continue
		}

		d := *original
		d.Settings = slices.Concat([]string{"--korvet.storage.worker.tick-interval=2s"}, d.Settings)
		measure := func(m *measurement, ctx context.Context) error {
			return (&lookupMeasurement{measurement: m, broker: &d}).run(ctx)
		}
		if err := r.withSystem(ctx, &d, true, measure); err != nil {
			return fmt.Errorf("%s, lookups: %w", d.Name(), err)
		}
	}
	return nil
}

func (m *lookupMeasurement) run(ctx context.Context) (err error) {
	m.versions = make([]atomic.Int64, m.Lookups.Keys)
	m.http = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: lookupClients}}
	defer m.http.CloseIdleConnections()
	m.producer, err = kgo.NewClient(kgo.SeedBrokers(m.broker.Address()), kgo.DefaultProduceTopic(lookupTopic))
	if err != nil {
		return err
	}
	defer m.producer.Close()

	m.progress("%-7s writing %d keys", m.name, m.Lookups.Keys)
	if err := m.writeKeys(ctx); err != nil {
		return err
	}

	began := time.Now()
	if err := m.lookUp(ctx, 0); err != nil {
		return err
	}
	m.add("lookups.first", time.Since(began).Seconds()*1000)

	group, ctx := errgroup.WithContext(ctx)
	updating, finish := context.WithCancel(ctx)
	group.Go(func() error { return m.update(ctx, updating.Done()) })
	group.Go(func() (err error) {
		defer finish()
		for round := 0; round < m.Rounds && err == nil; round++ {
			err = m.round(ctx)
		}
		return err
	})
	return group.Wait()
}

func (m *lookupMeasurement) writeKeys(ctx context.Context) error {
	settings := map[string]*string{"remote.storage.enable": new("true"), "cleanup.policy": new("compact")}
	maps.Copy(settings, m.broker.TopicSettings())
	if err := m.admin().CreateTopic(ctx, m.broker.Address(), lookupTopic, lookupPartitions, 1, settings); err != nil {
		return err
	}

	produced := kgo.AbortingFirstErrPromise(m.producer)
	for key := range m.Lookups.Keys {
		m.producer.Produce(ctx, accountRecord(key, 0), produced.Promise())
	}
	if err := produced.Err(); err != nil {
		return err
	}

	if err := m.copyNow(ctx, kadm.NewClient(m.producer), lookupTopic); err != nil {
		return err
	}
	return load.AlterTopic(ctx, m.broker.Address(), lookupTopic, targetLag, lookupLag)
}

func accountKey(key int) string { return fmt.Sprintf("account-%08d", key) }

// accountRecord has a value of about 110 bytes.
func accountRecord(key int, version int64) *kgo.Record {
	value := fmt.Appendf(nil, `{"account":%d,"version":%d,"balance":%d,"currency":"EUR","status":"active","token":"%016x"}`,
		key, version, rand.IntN(1_000_000), rand.Uint64())
	return &kgo.Record{Key: []byte(accountKey(key)), Value: value}
}

// update writes random keys at the chosen rate until it is stopped. A record's version is its number among the updates.
func (m *lookupMeasurement) update(ctx context.Context, stop <-chan struct{}) error {
	began := time.Now()
	var sent int64
	for tick := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-tick:
		case <-stop:
			m.note("%s: %.0f records/s arrived during the look-ups", m.name, float64(sent)/time.Since(began).Seconds())
			return nil
		}

		var keys []int
		var records []*kgo.Record
		for due := int64(time.Since(began).Seconds() * float64(m.Lookups.UpdateRate)); sent+int64(len(keys)) < due; {
			key := rand.IntN(m.Lookups.Keys)
			keys = append(keys, key)
			records = append(records, accountRecord(key, sent+int64(len(keys))))
		}
		if err := m.producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}

		for _, key := range keys {
			sent++
			m.versions[key].Store(sent)
			m.lastKey.Store(int64(key))
		}
	}
}

func (m *lookupMeasurement) round(ctx context.Context) error {
	m.progress("%-7s looking up keys", m.name)
	cpuBefore, err := m.cpuSeconds()
	if err != nil {
		return err
	}
	awaitProfile := m.startProfile(ctx, "lookups", "lookups")

	began := time.Now()
	byClient := make([][]int64, lookupClients)
	clients, running := errgroup.WithContext(ctx)
	for i := range byClient {
		clients.Go(func() (err error) {
			byClient[i], err = m.client(running, began.Add(m.Lookups.For))
			return err
		})
	}
	if err := errors.Join(clients.Wait(), awaitProfile()); err != nil {
		return err
	}
	elapsed := time.Since(began)

	latencies := slices.Concat(byClient...)
	quantiles := stats.QuantilesOf(latencies)
	m.add("lookups.rate", float64(len(latencies))/elapsed.Seconds())
	m.add("lookups.p50", quantiles.P50)
	m.add("lookups.p99", quantiles.P99)
	m.add("lookups.max", quantiles.Max)

	cpuAfter, cpuErr := m.cpuSeconds()
	for role, after := range cpuAfter {
		m.add("lookups.cpu."+role, 1000*(after-cpuBefore[role])/float64(len(latencies)))
	}
	resident, err := proc.Resident(m.processes()["broker"])
	m.add("lookups.resident", float64(resident))
	return errors.Join(cpuErr, err)
}

func (m *lookupMeasurement) cpuSeconds() (byRole map[string]float64, err error) {
	byRole = map[string]float64{}
	for role, pid := range m.processes() {
		byRole[role], err = proc.CPU(pid)
		if err != nil {
			return nil, err
		}
	}
	return byRole, nil
}

// client returns the latencies of its look-ups, in ns.
func (m *lookupMeasurement) client(ctx context.Context, until time.Time) (latencies []int64, _ error) {
	for began := time.Now(); began.Before(until); began = time.Now() {
		key := rand.IntN(m.Lookups.Keys)
		if len(latencies)%freshEvery == 0 {
			key = int(m.lastKey.Load())
		}
		if err := m.lookUp(ctx, key); err != nil {
			return nil, err
		}
		latencies = append(latencies, int64(time.Since(began)))
	}
	return latencies, nil
}

// lookUp fails unless it gets the key's record, in a version that is at least the one acknowledged before.
func (m *lookupMeasurement) lookUp(ctx context.Context, key int) error {
	acknowledged := m.versions[key].Load()
	address := m.broker.URL("/api/v1/topics/" + lookupTopic + "/keys/" + accountKey(key))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	response, err := m.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}

	var record struct{ Value string }
	var value struct{ Account, Version int64 }
	isRecord := json.Unmarshal(body, &record) == nil && json.Unmarshal([]byte(record.Value), &value) == nil
	if !isRecord || value.Account != int64(key) || value.Version < acknowledged {
		return fmt.Errorf("look up %s, whose version %d is acknowledged: %s: %s",
			accountKey(key), acknowledged, response.Status, body)
	}
	return nil
}
