package metrics

import (
	"testing"
	"time"
)

func TestTrafficIsBoundedAndAddsUpAcrossBrokers(t *testing.T) {
	var sum Traffic
	for took, appends := range map[time.Duration]int{time.Millisecond: 90, time.Second: 10} {
		m := New(full())
		for range TrafficSamples + 5 {
			for range appends {
				m.Produced("a", 2, 30, took)
			}
			m.Fetched("a", 7, 0)
			m.traffic.sample()
		}
		history := m.Report("").Traffic
		if len(history) != TrafficSamples {
			t.Fatalf("%d samples, want %d", len(history), TrafficSamples)
		}
		sum.Add(history[TrafficSamples-1])
	}
	if sum.Records != 200 || sum.BytesIn != 3000 || sum.BytesOut != 14 {
		t.Errorf("sum %+v", sum)
	}
	for q, want := range map[float64]time.Duration{0.5: time.Millisecond, 0.99: time.Second} {
		if got := sum.Quantile(q); (got - want).Abs() > want/10 {
			t.Errorf("quantile %v is %v, want about %v", q, got, want)
		}
	}
}
