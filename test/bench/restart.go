package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/system"
)

const (
	// minQuiet is how long Redis may keep an acknowledged write in memory.
	minQuiet = 2 * time.Second
	// readBackLimit ends the wait for records that are lost.
	readBackLimit = 5 * time.Minute
)

var restartShape = scenario{Size: 200, Partitions: 12, Producers: 1}

var restartMetrics = []metric{
	{"restart.fill", "filling for the restarts, records acknowledged", perSecond, false},
	{"restart.clean", "with data, from SIGTERM to the first acknowledgement", seconds, false},
	{"restart.killed", "with data, from killing all processes to the first acknowledgement", seconds, false},
	{"restart.member.clean", "with data, from SIGTERM for one member until it is in sync", seconds, false},
	{"restart.member.killed", "with data, from killing one member until it is in sync", seconds, false},
}

// runRestarts measures restarts with data. It needs no warm-up, since every start is cold.
func (r *runner) runRestarts(ctx context.Context) error {
	if !r.wanted["restart"] {
		return nil
	}

	w := workload{"restart", restartShape, (*measurement).restarts}
	for round := range r.Rounds {
		for _, s := range rotated(r.systems, round) {
			if _, durable := s.(system.Durable); !durable {
				r.note("the restart measure leaves out the systems whose Redis is not korvet's child")
				continue
			}
			if err := r.withSystem(ctx, s, true, w.in); err != nil {
				return err
			}
		}
	}
	return nil
}

// restarts fills a topic, restarts the system in each way, and reads all records back.
func (m *measurement) restarts(ctx context.Context) error {
	return m.withTopic(ctx, func(topic string) error {
		m.progress("%-7s restart  filling", m.name)
		spec := m.trafficSpec("produce", topic)
		spec.Records = m.RestartRecords
		result, err := startClient(ctx, kafkaJob(spec))
		if err != nil {
			return err
		}
		m.add("restart.fill", result.ProducedPerSecond)

		if err := m.withTopic(ctx, func(probe string) error { return m.interrupt(ctx, topic, probe) }); err != nil {
			return err
		}
		return m.readBack(ctx, spec)
	})
}

// interrupt kills a single machine before it stops it, because a stop may shorten all later starts.
func (m *measurement) interrupt(ctx context.Context, topic, probe string) error {
	if err := wait(ctx, max(m.QuietFor, minQuiet)); err != nil {
		return err
	}
	if peers, ok := m.system.(*system.Peers); ok {
		if err := m.restartMember(ctx, peers); err != nil {
			return err
		}
	}

	err := m.timeOutage(ctx, "restart.killed", topic, probe, m.system.(system.Durable).Crash)
	if err != nil || m.Replicated {
		return err
	}
	return m.timeOutage(ctx, "restart.clean", topic, probe, m.system.Restart)
}

func (m *measurement) restartMember(ctx context.Context, peers *system.Peers) error {
	for _, metric := range []string{"restart.member.clean", "restart.member.killed"} {
		m.progress("%-7s %s", m.name, metric)
		began := time.Now()
		if err := peers.RestartMember(ctx, metric == "restart.member.killed"); err != nil {
			return err
		}
		m.add(metric, time.Since(began).Seconds())
	}
	return peers.AwaitFiles(ctx)
}

// timeOutage measures from the stop until all partitions of topic are served, and probe has accepted a record.
func (m *measurement) timeOutage(
	ctx context.Context, metric, topic, probe string, restart func(context.Context, func()) error,
) error {
	m.progress("%-7s %s", m.name, metric)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	began := time.Now()
	var took time.Duration
	served := make(chan error, 1)
	awaitService := func() {
		produceErr := m.admin().FirstProduce(ctx, m.system.Address(), probe)
		err := m.admin().AwaitLeaders(ctx, m.system.Address(), topic, int32(m.shape.Partitions))
		took = time.Since(began)
		served <- errors.Join(produceErr, err)
	}

	// Two members serve clients before the third is ready. Elsewhere, a client's attempts would only slow the start.
	_, servesEarly := m.system.(*system.Peers)
	err := restart(ctx, func() {
		if servesEarly {
			go awaitService()
		}
	})
	if err != nil {
		return err
	}
	if !servesEarly {
		awaitService()
	}

	if err := <-served; err != nil {
		return err
	}
	m.add(metric, took.Seconds())
	return nil
}

// readBack fails unless the topic has every record that a load has produced.
func (m *measurement) readBack(ctx context.Context, spec load.Spec) error {
	m.progress("%-7s reading back", m.name)
	ctx, cancel := context.WithTimeout(ctx, readBackLimit)
	defer cancel()

	spec.Role = "consume"
	if _, err := startClient(ctx, kafkaJob(spec)); err != nil {
		return fmt.Errorf("read all %d records back: %w", spec.Records, err)
	}
	return nil
}

// restarts compares a single machine's restarts with Kafka's.
func (j *targetSet) restarts() {
	for _, of := range j.samples.order {
		isOutage := of.Metric == "restart.clean" || of.Metric == "restart.killed"
		isOneMachine := strings.HasPrefix(of.System, "default") || of.System == system.InitName
		ours, _ := j.median(of.System, of.Metric, of.Scenario)
		kafka, _ := j.median("kafka", of.Metric, of.Scenario)
		if isOutage && isOneMachine && kafka > 0 {
			j.add(of.System+": "+of.Metric, ours/kafka, 1.5, false, "of kafka")
		}
	}
}
