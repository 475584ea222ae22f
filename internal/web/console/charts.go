package console

import (
	"fmt"
	"math"
	"strings"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/metrics"
)

// chart is drawn in an SVG whose x is the sample's position and whose y runs from 0 at the top to 100.
type chart struct {
	Title, Note string
	Top, Middle string
	Width       int
	Lines       []line
	Readings    map[int]string // by x
}

type line struct {
	Name, Latest string
	Pieces       []piece
}

// piece is a part of a line that has a value at each sample.
type piece struct{ Points, Area string }

type series[P any] struct {
	name  string
	value func(P) float64 // NaN if it is unknown
}

func throughputCharts(points []throughput) []chart {
	return []chart{
		newChart("Throughput", points, 1024, func(n float64) string { return formatBytes(n) + "/s" },
			series[throughput]{"in", func(p throughput) float64 { return p.BytesIn }},
			series[throughput]{"out", func(p throughput) float64 { return p.BytesOut }}),
		newChart("Records", points, 1000, func(n float64) string { return formatCount(math.Ceil(n)) + "/s" },
			series[throughput]{"produced", func(p throughput) float64 { return p.Records }}),
	}
}

func trafficCharts(points []trafficPoint) []chart {
	var rates []throughput
	for _, p := range points {
		rates = append(rates, p.throughput)
	}

	// A sample without requests has no latency.
	latency := func(ms float64) float64 {
		if ms == 0 {
			return math.NaN()
		}
		return ms
	}
	return append(throughputCharts(rates), newChart("Produce latency", points, 1000, formatMillis,
		series[trafficPoint]{"p50", func(p trafficPoint) float64 { return latency(p.P50) }},
		series[trafficPoint]{"p99", func(p trafficPoint) float64 { return latency(p.P99) }}))
}

func lagChart(points []*int64) chart {
	c := newChart("Lag", points, 1000, formatCount, series[*int64]{"records", func(lag *int64) float64 {
		if lag == nil {
			return math.NaN()
		}
		return float64(*lag)
	}})
	if len(points) < metrics.TrafficSamples {
		c.Note = "since you opened this group"
	}
	return c
}

// Ago labels the time axis at a fraction of its length.
func (c chart) Ago(fraction float64) string {
	return formatMillis(fraction*float64(c.Width)*float64(metrics.TrafficInterval.Milliseconds())) + " ago"
}

// newChart spans whole minutes, as few as hold the points.
func newChart[P any](title string, points []P, base float64, format func(float64) string, all ...series[P]) chart {
	var peak float64
	for _, s := range all {
		for _, p := range points {
			if value := s.value(p); value > peak { // false for NaN
				peak = value
			}
		}
	}
	top := axisTop(peak, base)
	minute := int(60 / metrics.TrafficInterval.Seconds())
	c := chart{Title: title, Top: format(top), Middle: format(top / 2),
		Width: max(1, (len(points)+minute-1)/minute) * minute, Readings: map[int]string{}}
	first := c.Width + 1 - len(points)
	for _, s := range all {
		l := line{Name: s.name, Latest: noValue}
		heights := make([]float64, len(points))
		for i, p := range points {
			value := s.value(p)
			heights[i] = 100 - 100*value/top
			l.Latest = noValue
			if !math.IsNaN(value) {
				l.Latest = format(value)
				c.Readings[first+i] += s.name + " " + l.Latest + "\n"
			}
		}

		l.Pieces = piecesOf(heights, first)
		c.Lines = append(c.Lines, l)
	}
	return c
}

// piecesOf divides a line at its NaNs. first is the x of the first height.
func piecesOf(heights []float64, first int) (pieces []piece) {
	for start := 0; start < len(heights); start++ {
		var path strings.Builder
		end := start
		for ; end < len(heights) && !math.IsNaN(heights[end]); end++ {
			fmt.Fprintf(&path, "%d,%.1f ", first+end, heights[end])
		}
		if end == start {
			continue
		}

		points := path.String()
		if end == start+1 {
			points += points // A line of no length is drawn as a dot, but a single point is not drawn.
		}
		pieces = append(pieces, piece{points, fmt.Sprintf("%s%d,100 %d,100", points, first+end-1, first+start)})
		start = end
	}
	return pieces
}

// axisTop returns a round number above peak whose half is round, too. Units grow by base.
func axisTop(peak, base float64) float64 {
	for unit := 1.0; ; unit *= base {
		for _, n := range []float64{2, 4, 6, 10, 20, 30, 40, 60, 100, 200, 300, 400, 600, base} {
			if n*unit >= peak {
				return n * unit
			}
		}
	}
}

// barSpan is a part of a partition's bar, in percent of its log.
type barSpan struct {
	Tier        string
	First, Last int64
	X, Width    float64
}

func tierBar(u inspect.Usage) (spans []barSpan) {
	const minWidth = 0.6 // keeps a few recent records visible beside millions
	scale := 100 / float64(max(1, u.End-u.Start))
	add := func(name string, tier inspect.TierUsage) {
		for _, r := range tier.Ranges {
			width := max(minWidth, float64(r.End-r.Start)*scale)
			spans = append(spans,
				barSpan{name, r.Start, r.End - 1, min(100-width, float64(r.Start-u.Start)*scale), width})
		}
	}
	add("Table", u.Table)
	add("L0", u.L0)
	add("Redis", u.Redis)
	return spans
}
