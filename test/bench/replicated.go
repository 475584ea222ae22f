package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/bench/system"
)

// What -replicated supports. The other measures look into a single broker.
var (
	replicatedSystems  = []string{"korvet", "batch", "kafka", "previous"}
	replicatedMeasures = append([]string{"produce", "cached", "tail", "paced", "half", "latency", "restart"}, trafficMeasures...)
)

// machineMetrics are in ascending order of memory, since any machine may become the primary.
var machineMetrics = []metric{
	{"machine.smallest", "resident memory when idle, smallest machine", megabytes, false},
	{"machine.middle", "resident memory when idle, middle machine", megabytes, false},
	{"machine.largest", "resident memory when idle, largest machine", megabytes, false},
}

// completeReplicated validates the options of a run with -replicated.
func (o *options) completeReplicated() error {
	if o.TLS {
		return errors.New("-replicated does not support -tls")
	}
	o.AOF = "everysec" // as the child Redis has it
	return errors.Join(
		onlyKnown("system for -replicated", o.Systems, replicatedSystems),
		onlyKnown("measure for -replicated", o.Measures, replicatedMeasures))
}

// replicas returns the replication factor of topics.
func (o *options) replicas() int16 {
	if o.Replicated {
		return system.Machines
	}
	return 1
}

// addClusters adds the systems of a run with -replicated.
func (r *runner) addClusters(ports *system.Ports) error {
	first, err := ports.Take(system.PeersPorts + system.KafkaClusterPorts)
	if err != nil {
		return err
	}
	for _, name := range r.Systems {
		if name == "previous" {
			continue
		}
		if name == "kafka" {
			r.addKafka(&system.Kafka{Port: first + system.PeersPorts, Replicated: true})
			continue
		}
		peers := &system.Peers{Program: r.korvet, Dir: filepath.Join(r.dir, "korvet"), Port: first, Settings: r.KorvetSettings}
		if name != "korvet" {
			peers.Layout = name
		}
		r.systems = append(r.systems, peers)
	}
	r.note("three machines on this one, with replication factor 3; CPU time and peak memory are their sums")
	return r.addPrevious()
}

// measureMachines measures the memory of each machine of a new cluster that has had no client.
func (r *runner) measureMachines(ctx context.Context, s system.System) (err error) {
	r.progress("%-7s idle machines", s.Name())
	if err := s.Open(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(r.IdleFor):
	}
	machines := make([]int64, system.Machines)
	for role, pid := range s.Processes() {
		resident, err := proc.Resident(pid)
		if err != nil {
			return fmt.Errorf("%s: %w", role, err)
		}
		_, machine := system.SplitRole(role)
		machines[machine] += resident
	}
	slices.Sort(machines)
	for i, metric := range machineMetrics {
		r.samples.add(subject{metric.name, s.Name(), scenario{}}, float64(machines[i]))
	}
	return nil
}

// machines checks the target for an idle machine of a replicated cluster.
func (j *targetSet) machines() {
	if largest, ok := j.median("batch", "machine.largest", scenario{}); ok {
		j.add("resident memory of an idle machine, broker and Redis", largest/1e6, 200, false, "MB")
	}
}
