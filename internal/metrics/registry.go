package metrics

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// registry creates and registers collectors, and lists their definitions for the reference page.
type registry struct {
	*prometheus.Registry
	listed []definition
}

// definition is one metric's entry in docs/reference/metrics.md.
type definition struct {
	name, kind, help string
	labels           []string
}

// seconds are the default histogram buckets for durations, from 50 µs to 10 s.
var seconds = []float64{.00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}

func (r *registry) define(kind, name, help string, labels []string) {
	r.listed = append(r.listed, definition{name: name, kind: kind, help: help, labels: labels})
}

func (r *registry) counter(name, help string, labels ...string) *prometheus.CounterVec {
	r.define("counter", name, help, labels)
	v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	r.MustRegister(v)
	return v
}

func (r *registry) gauge(name, help string, labels ...string) *prometheus.GaugeVec {
	r.define("gauge", name, help, labels)
	v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	r.MustRegister(v)
	return v
}

// gaugeFunc registers a gauge without labels that calls value at each scrape.
func (r *registry) gaugeFunc(name, help string, value func() float64) {
	r.define("gauge", name, help, nil)
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

// describeGauge defines a gauge whose values a collector supplies at each scrape.
func (r *registry) describeGauge(name, help string, labels ...string) *prometheus.Desc {
	r.define("gauge", name, help, labels)
	return prometheus.NewDesc(name, help, labels, nil)
}

func (r *registry) histogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	r.define("histogram", name, help, labels)
	v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
	r.MustRegister(v)
	return v
}

func observe(o prometheus.Observer, took time.Duration) { o.Observe(took.Seconds()) }

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func result(err error) string {
	if err != nil {
		return "error"
	}
	return "ok"
}

// setByTopic replaces all series of a gauge. Topics beyond maxTopics share one, which has the sum of their values.
func setByTopic(g *prometheus.GaugeVec, values map[string]int64, maxTopics int) {
	g.Reset()
	for i, topic := range slices.Sorted(maps.Keys(values)) {
		label := topic
		if i >= maxTopics {
			label = OtherTopics
		}
		g.WithLabelValues(label).Add(float64(values[topic]))
	}
}
