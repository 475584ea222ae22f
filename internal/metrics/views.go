package metrics

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// ViewHealth is how a materialized view is doing, whichever broker refreshes it.
type ViewHealth struct {
	View string
	// Age is the time since the view was last known to equal its query. HasAge is false if it never was.
	Age                          time.Duration
	HasAge, IsOverdue, IsFailing bool
	Rows                         int64
}

// ViewValue is one cell of a view with the option gauges. No two have the same view, column and labels.
type ViewValue struct {
	View, Column string
	// LabelNames are the view's key, or without one its columns that are no gauges. None is view or column.
	LabelNames, LabelValues []string
	Value                   float64
}

// ViewSource describes the materialized views. Its methods do not block.
type ViewSource interface {
	// Health describes all views of the cluster.
	Health() []ViewHealth
	// Values returns those of the views that this broker refreshes.
	Values() []ViewValue
}

// Views measures the materialized views.
type Views struct {
	source                      atomic.Pointer[ViewSource]
	age, overdue, failing, rows *prometheus.Desc
}

const (
	viewValueName = "korvet_view_value"
	viewValueHelp = "A cell of a materialized view with the option gauges, from the broker that refreshes it; the view's key gives further labels."
)

func newViews(r *registry) *Views {
	v := &Views{
		age: r.describeGauge("korvet_view_age_seconds",
			"Time since a materialized view was last known to equal its query; absent before its first refresh.", "view"),
		overdue: r.describeGauge("korvet_view_overdue", "1 if a materialized view's age exceeds three of its intervals and 30 seconds.", "view"),
		failing: r.describeGauge("korvet_view_failing", "1 if the last refresh of a materialized view has failed; SHOW VIEWS has the error.", "view"),
		rows:    r.describeGauge("korvet_view_rows", "Rows of a materialized view.", "view"),
	}
	r.define("gauge", viewValueName, viewValueHelp, []string{"view", "column"})
	r.MustRegister(v)
	return v
}

// Watch sets the source of the gauges.
func (v *Views) Watch(source ViewSource) { v.source.Store(&source) }

// Describe implements prometheus.Collector. It announces nothing, because each view has its own labels.
func (*Views) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (v *Views) Collect(series chan<- prometheus.Metric) {
	source := v.source.Load()
	if source == nil {
		return
	}
	send := func(desc *prometheus.Desc, value float64, labels ...string) {
		series <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}

	for _, h := range (*source).Health() {
		if h.HasAge {
			send(v.age, h.Age.Seconds(), h.View)
		}
		send(v.overdue, number(h.IsOverdue), h.View)
		send(v.failing, number(h.IsFailing), h.View)
		send(v.rows, float64(h.Rows), h.View)
	}

	for _, cell := range (*source).Values() {
		desc := prometheus.NewDesc(viewValueName, viewValueHelp, slices.Concat([]string{"view", "column"}, cell.LabelNames), nil)
		send(desc, cell.Value, slices.Concat([]string{cell.View, cell.Column}, cell.LabelValues)...)
	}
}
