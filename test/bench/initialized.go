package main

import (
	"errors"
	"path/filepath"
	"slices"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/system"
)

// comparesInit reports whether the run compares the settings of korvet init with a Kafka that has only TLS listeners.
func (o *options) comparesInit() bool { return slices.Contains(o.Systems, system.InitName) }

// completeInit validates the options of such a run. The other measures and systems have no login.
func (o *options) completeInit() error {
	o.TLS = true
	o.AOF = "everysec" // as the child Redis has it

	measures := trafficMeasures
	if !o.Replicated {
		measures = append([]string{"table", "restart"}, trafficMeasures...)
	}
	return errors.Join(
		onlyKnown("system beside init", o.Systems, []string{system.InitName, "kafka"}),
		onlyKnown("measure for init", o.Measures, measures))
}

func (r *runner) addInit(ports *system.Ports) error {
	first, err := ports.Take(system.PeersPorts + system.KafkaClusterPorts)
	if err != nil {
		return err
	}

	peers := system.Peers{Program: r.korvet, Dir: filepath.Join(r.dir, "korvet"), Port: first, Settings: r.KorvetSettings}
	r.systems = append(r.systems, &system.Initialized{Peers: peers, Replicated: r.Replicated})
	if slices.Contains(r.Systems, "kafka") {
		r.addKafka(&system.Kafka{Port: first + system.PeersPorts, Replicated: r.Replicated, OnlyTLS: r.certificate})
	}
	return nil
}

// admin returns the access to the system's Address.
func (m *measurement) admin() load.Access {
	if korvet, ok := m.system.(*system.Initialized); ok {
		return korvet.Admin
	}
	if m.comparesInit() {
		return load.Access{Certificate: m.certificate}
	}
	return load.Access{}
}

// application returns the access to the system's LoadAddress.
func (m *measurement) application() load.Access {
	if korvet, ok := m.system.(*system.Initialized); ok {
		return korvet.Application
	}
	return load.Access{Certificate: m.certificate}
}

// initialized compares the settings of korvet init with Kafka.
func (j *targetSet) initialized() {
	for _, of := range j.samples.order {
		if of.System == system.InitName && of.Metric == "lz4.rate" {
			j.overKafka(of, 1)
		}
	}
}
