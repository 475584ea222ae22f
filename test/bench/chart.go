package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// The chart has one panel of horizontal bars for each of these metrics.
var chartPanels = []metric{
	{name: "produce.rate", label: "Produce, records", unit: perSecond},
	{name: "catchup.rate", label: "Catch-up, records", unit: perSecond},
	{name: "latency.e2e.p99", label: "End-to-end p99 at a low rate", unit: milliseconds},
	{name: "produce.resident.redis", label: "Redis memory after producing", unit: megabytes},
}

var chartSeries = []struct{ system, label, color string }{
	{"korvet", "record", "#56b4e9"}, {"batch", "batch", "#0072b2"}, {"shared", "shared", "#009e73"},
	{"kafka", "Kafka", "#999999"},
}

// Sizes in the chart, in pixels.
const (
	panelWidth, panelHeight = 380, 140
	labelWidth, longestBar  = 56, 220
	rowHeight               = 24
)

// writeChart draws the layouts beside Kafka for the last size and number of partitions, if the batch layout was
// measured on one broker.
func (r *runner) writeChart(out io.Writer) error {
	shape := scenario{
		Size: r.Sizes[len(r.Sizes)-1], Partitions: r.Partitions[len(r.Partitions)-1], Producers: r.Producers[0],
	}
	if _, ok := r.samples.summary(subject{"produce.rate", "batch", shape}); !ok || r.Replicated {
		return nil
	}
	path := filepath.Join(r.out, "layouts.svg")
	fmt.Fprintln(out, "chart in", path)
	return os.WriteFile(path, r.chart(shape), 0o644)
}

func (r *runner) chart(shape scenario) []byte {
	var svg bytes.Buffer
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="13">
<rect width="100%%" height="100%%" fill="white"/>
<text x="16" y="%d" fill="#555">%d records of %s; compression: %s; median of %s</text>
`, 2*panelWidth, 2*panelHeight+36, 2*panelHeight+22, r.Records[shape.Size], shape, r.Codec, counted(r.Rounds, "round"))
	for i, panel := range chartPanels {
		fmt.Fprintf(&svg, `<g transform="translate(%d %d)"><text font-weight="bold">%s</text>`+"\n",
			16+i%2*panelWidth, 26+i/2*panelHeight, panel.label)
		measured := shape
		if panel.unit == milliseconds { // latency is measured with the first number of partitions only
			measured.Partitions = r.Partitions[0]
		}
		r.drawBars(&svg, panel, measured)
		svg.WriteString("</g>\n")
	}
	svg.WriteString("</svg>\n")
	return svg.Bytes()
}

func (r *runner) drawBars(svg io.Writer, panel metric, shape scenario) {
	medians := make([]float64, len(chartSeries))
	for i, series := range chartSeries {
		summary, _ := r.samples.summary(subject{panel.name, series.system, shape})
		medians[i] = summary.Median
	}
	for i, series := range chartSeries {
		if medians[i] == 0 {
			continue
		}
		y, width := (i+1)*rowHeight, max(longestBar*medians[i]/slices.Max(medians), 1)
		fmt.Fprintf(svg, `<text y="%d">%s</text><rect x="%d" y="%d" width="%.0f" height="16" fill="%s"/><text x="%.0f" y="%d">%s</text>`+"\n",
			y, series.label, labelWidth, y-13, width, series.color, labelWidth+width+6, y,
			panel.unit.format(medians[i]))
	}
}
