package demo

import (
	"math"
	"sync"
	"time"
)

// Bucket bounds grow by 10 % from 1 µs. The last bucket holds everything above half an hour.
const (
	bucketGrowth = 1.1
	bucketCount  = 225
	latencySpan  = 10 // windows that the percentiles cover
)

// latencies is a histogram over a sliding set of windows. It is safe for concurrent use.
type latencies struct {
	mu      sync.Mutex
	windows [latencySpan][bucketCount]int64
	current int
}

func (l *latencies) add(d time.Duration) {
	i := 0
	if us := float64(d) / float64(time.Microsecond); us > 1 {
		i = min(int(math.Log(us)/math.Log(bucketGrowth)), bucketCount-1)
	}
	l.mu.Lock()
	l.windows[l.current][i]++
	l.mu.Unlock()
}

// next starts a new window and discards the oldest.
func (l *latencies) next() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current = (l.current + 1) % latencySpan
	l.windows[l.current] = [bucketCount]int64{}
}

// percentiles returns the latency at each quantile (0 to 1), or 0 if there are no samples.
func (l *latencies) percentiles(quantiles ...float64) []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sum [bucketCount]int64
	total := int64(0)
	for _, w := range l.windows {
		for i, n := range w {
			sum[i] += n
			total += n
		}
	}
	result := make([]time.Duration, len(quantiles))
	for k, quantile := range quantiles {
		left := int64(math.Ceil(quantile * float64(total)))
		for i := 0; i < bucketCount && left > 0; i++ {
			left -= sum[i]
			if left <= 0 {
				result[k] = time.Duration(math.Pow(bucketGrowth, float64(i)+0.5) * float64(time.Microsecond))
			}
		}
	}
	return result
}
