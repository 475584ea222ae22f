package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/korvet-io/korvet/test/bench/system"
)

// runner measures the systems in turn within each round and scenario, so that a temporary disturbance of the machine
// affects them equally.
type runner struct {
	*options
	dir     string // scratch, removed at the end
	systems []system.System
	redis   *system.Redis // used by the bare client
	samples *samples
	// certificate is a PEM file with the brokers' key and self-signed certificate; empty without -tls.
	certificate string
	// kafkaCapacity is Kafka's rate in the tail measure of the last warm-up round.
	kafkaCapacity map[scenario]float64
	notes         []string // what was left out, and why
	freePorts     *system.Ports
	topics        int
	began         time.Time
}

func newRunner(o *options) (*runner, error) {
	dir, err := os.MkdirTemp("", "korvet-bench-")
	if err != nil {
		return nil, fmt.Errorf("make scratch folder: %w", err)
	}
	r := &runner{options: o, dir: dir, samples: newSamples(), began: time.Now(), kafkaCapacity: map[scenario]float64{}}
	if o.TLS {
		if r.certificate, err = system.WriteCertificate(dir); err != nil {
			return nil, err
		}
	}
	r.freePorts = system.NewPorts(o.ports)
	if o.comparesInit() {
		return r, r.addInit(r.freePorts)
	}
	if o.Replicated {
		return r, r.addClusters(r.freePorts)
	}
	first, err := r.freePorts.Take(8 + system.DefaultPorts)
	if err != nil {
		return nil, err
	}
	newRedis := func(name string, port int) *system.Redis {
		return &system.Redis{Program: o.redis, Dir: filepath.Join(dir, name), Port: port, AOF: o.AOF, Socket: o.Socket}
	}
	for _, name := range o.Systems {
		switch name {
		case "raw":
			r.redis = newRedis("raw", first)
		case "korvet", "batch", "shared": // they take turns on the same ports
			k := &system.Korvet{
				Program: o.korvet, Dir: filepath.Join(dir, "korvet"), Port: first + 1, HTTPPort: first + 2,
				Redis: newRedis("redis", first+3), Settings: o.KorvetSettings,
				TLS: system.TLS{Certificate: r.certificate, Port: first + 6},
			}
			if name != "korvet" {
				k.Layout = name
			}
			r.systems = append(r.systems, k)
		case "default":
			r.addDefault(first+8, "")
		case "default-batch":
			r.addDefault(first+8, "batch")
		case "kafka":
			r.addKafka(&system.Kafka{Port: first + 4, TLS: system.TLS{Certificate: r.certificate, Port: first + 7}})
		}
	}
	return r, r.addPrevious()
}

func (r *runner) addDefault(port int, layout string) {
	if r.TLS {
		r.note("the default set-up is left out: it has no TLS")
		return
	}

	r.systems = append(r.systems, &system.Default{
		Program: r.korvet, Dir: filepath.Join(r.dir, "default"), Port: port, Settings: r.KorvetSettings, Layout: layout,
	})
}

func (r *runner) addKafka(k *system.Kafka) {
	if r.kafka == "" {
		r.note("Apache Kafka is left out: KORVET_BENCH_KAFKA names no script that runs it")
		return
	}
	k.Script = r.kafka
	k.Dir = filepath.Join(r.dir, "kafka")
	r.systems = append(r.systems, k)
}

func (r *runner) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(r.notes, text) {
		r.notes = append(r.notes, text)
	}
}

// progress logs the current activity to stderr.
func (r *runner) progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%6.0fs  %s\n", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
}

// close stops all systems and removes the scratch folder.
func (r *runner) close() error {
	var err error
	for _, s := range r.systems {
		if stopErr := s.Shutdown(); err == nil {
			err = stopErr
		}
	}
	if r.redis != nil {
		if stopErr := r.redis.Close(); err == nil {
			err = stopErr
		}
	}
	if rmErr := os.RemoveAll(r.dir); err == nil {
		err = rmErr
	}
	return err
}

// brokers returns the systems for the measures that do not depend on the layout.
func (r *runner) brokers() []system.System {
	return slices.DeleteFunc(slices.Clone(r.systems), func(s system.System) bool {
		return s.TopicSettings()["storage.layout"] != nil
	})
}

// korvets returns the systems for the measures that only korvet has, in the order of a round.
func (r *runner) korvets(round int) []*system.Korvet {
	var all []*system.Korvet
	for _, s := range r.brokers() {
		if k, ok := s.(*system.Korvet); ok {
			all = append(all, k)
		}
	}
	return rotated(all, round+r.Warmup)
}

// withSettings returns a korvet that has further settings. It takes turns with the original.
func withSettings(k *system.Korvet, settings ...string) *system.Korvet {
	changed := *k
	changed.Settings = slices.Concat(k.Settings, settings)
	return &changed
}

// scenarios are all combinations of sizes, partitions and producers.
func (r *runner) scenarios() []scenario {
	var all []scenario
	for _, size := range r.Sizes {
		for _, partitions := range r.Partitions {
			for _, producers := range r.Producers {
				all = append(all, scenario{Size: size, Partitions: partitions, Producers: producers})
			}
		}
	}
	return all
}

func (r *runner) runAll(ctx context.Context) error {
	if r.Replicated && r.IdleFor > 0 {
		for _, s := range r.systems {
			if err := r.measureMachines(ctx, s); err != nil {
				return fmt.Errorf("%s, idle machines: %w", s.Name(), err)
			}
		}
	}
	if r.wanted["start"] { // first, because it stops brokers that should stay warm later
		for round := -r.Warmup; round < r.Rounds; round++ {
			for _, s := range rotated(r.brokers(), round+r.Warmup) {
				if err := r.measureStart(ctx, s, round >= 0); err != nil {
					return fmt.Errorf("%s, start: %w", s.Name(), err)
				}
			}
		}
	}
	if err := r.runRestarts(ctx); err != nil {
		return err
	}
	if err := r.runOverflow(ctx); err != nil {
		return err
	}
	if err := r.runGroups(ctx); err != nil {
		return err
	}
	if err := r.runTransactions(ctx); err != nil {
		return err
	}
	if err := r.runShare(ctx); err != nil {
		return err
	}
	if err := r.runHTTP(ctx); err != nil {
		return err
	}
	if err := r.runKcat(ctx); err != nil {
		return err
	}
	if err := r.runStorage(ctx); err != nil {
		return err
	}
	if err := r.runTier(ctx); err != nil {
		return err
	}
	if err := r.runQueries(ctx); err != nil {
		return err
	}
	if err := r.compare(ctx, r.trafficSystems(), r.trafficLoads()...); err != nil {
		return err
	}
	if err := r.runScenarios(ctx); err != nil {
		return err
	}
	if err := r.runLookups(ctx); err != nil {
		return err
	}
	if err := r.runSQL(ctx); err != nil {
		return err
	}
	if err := r.runPostgres(ctx); err != nil {
		return err
	}
	if err := r.runViews(ctx); err != nil {
		return err
	}
	if err := r.runSteady(ctx); err != nil {
		return err
	}
	return r.runTable(ctx) // last, because it leaves its topic in Kafka
}

// runScenarios runs the measures that are taken in every scenario.
func (r *runner) runScenarios(ctx context.Context) error {
	if !slices.ContainsFunc(r.Measures, func(measure string) bool { return !slices.Contains(onceMeasures, measure) }) {
		return nil
	}

	var warming []workload // tailing runs the code of both producing and fetching
	for _, shape := range r.scenarios() {
		warming = append(warming, workload{"tail", shape, (*measurement).tail})
	}
	if err := r.warmKafka(ctx, r.systems, warming); err != nil {
		return err
	}

	for round := -r.Warmup; round < r.Rounds; round++ {
		for _, scenario := range r.scenarios() {
			if err := r.runScenario(ctx, scenario, round); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *runner) runScenario(ctx context.Context, shape scenario, round int) error {
	visits := []func() error{}
	if r.redis != nil {
		visits = append(visits, func() error { return r.visitRaw(ctx, shape, round >= 0) })
	}
	for _, s := range r.systems {
		visits = append(visits, func() error { return r.visit(ctx, s, shape, round >= 0) })
	}
	for _, visit := range rotated(visits, round+r.Warmup) {
		if err := visit(); err != nil {
			return fmt.Errorf("round %d, %s: %w", round, shape, err)
		}
	}
	return nil
}

// rotated rotates a list, so that each round starts with another system: the first one pays for the machine's earlier
// work.
func rotated[T any](all []T, by int) []T {
	if len(all) == 0 {
		return nil
	}
	by %= len(all)
	return append(slices.Clone(all[by:]), all[:by]...)
}
