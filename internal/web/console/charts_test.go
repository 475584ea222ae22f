package console

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metrics"
)

func TestHistoriesAreAddedAsFarAsAllReach(t *testing.T) {
	got := sumHistories([][]metrics.Traffic{{{Records: 2}, {Records: 4}, {Records: 6}}, {{Records: 20}, {BytesOut: 8}}})
	if want := []throughput{{Records: 12}, {Records: 3, BytesOut: 4}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestUnknownLagIsNotDrawnAsZero(t *testing.T) {
	now := time.Unix(1000, 0)
	w, _ := new(lagWatches).view(lagKey{}, now)
	w.record(new(int64(10)), now)
	w.record(new(int64(5)), now.Add(3*metrics.TrafficInterval))

	c := lagChart(w.record(nil, now.Add(4*metrics.TrafficInterval)))
	dots := []piece{{"26,0.0 26,0.0 ", "26,0.0 26,0.0 26,100 26,100"}, {"29,50.0 29,50.0 ", "29,50.0 29,50.0 29,100 29,100"}}
	if l := c.Lines[0]; !slices.Equal(l.Pieces, dots) || l.Latest != noValue {
		t.Errorf("chart %+v", c)
	}
	if n := len(w.record(nil, now.Add(time.Hour))); n != metrics.TrafficSamples {
		t.Errorf("%d points after an hour", n)
	}
}

func TestLatencyIsNotDrawnWhereNothingWasProduced(t *testing.T) {
	charts := trafficCharts([]trafficPoint{{P50: 1}, {P50: 2}, {}, {P50: 2}, {P50: 1}})

	got := charts[len(charts)-1].Lines[0].Pieces
	want := []piece{{"26,50.0 27,0.0 ", "26,50.0 27,0.0 27,100 26,100"}, {"29,0.0 30,50.0 ", "29,0.0 30,50.0 30,100 29,100"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyRecentlyViewedGroupsAreWatched(t *testing.T) {
	var all lagWatches
	now := time.Unix(1000, 0)
	open, _ := all.view(lagKey{group: "open"}, now)
	left, _ := all.view(lagKey{group: "left"}, now)
	for i := range 1000 {
		all.view(lagKey{group: fmt.Sprint(i)}, now)
		all.view(open.lagKey, now)
	}

	if len(all.list) != maxLagWatches || !all.continues(open, now) || all.continues(left, now) {
		t.Errorf("%d watches; open: %v, left: %v", len(all.list), all.continues(open, now), all.continues(left, now))
	}
	if all.continues(open, now.Add(lagWatchTime)) {
		t.Error("a watch that nobody views continues")
	}
}
