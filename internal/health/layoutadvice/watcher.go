package layoutadvice

import (
	"context"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
)

// Interval is the time between checks, over which Redis's CPU use is averaged.
const Interval = 5 * time.Second

// A topic gets advice if its traffic, and a primary that holds it, are beyond all of these.
const (
	minRecordsPerSecond = 10_000
	minRecordsPerBatch  = 20
	maxRecordBytes      = 2048 // as sent, which leaves a value of 1 KiB room for its key, headers and framing
	minRedisCPUPercent  = 50
)

// minTopicAge keeps a new topic from being judged by the traffic of a deleted one, which is counted under the same name.
const minTopicAge = metrics.TopicTrafficWindow + metrics.TrafficInterval

// Watcher finds the topics that need advice. It asks Redis nothing until some topic's traffic has the shape.
type Watcher struct {
	Store   Store
	Traffic func() map[string]metrics.Traffic // by topic, in the last metrics.TopicTrafficWindow
	Topic   func(name string) *metadata.Topic // nil if it does not exist
	Brokers func() []metadata.Node
	// ShardOf returns the address of the primary that holds a partition.
	ShardOf func(topic string, partition int32) string
	// RedisCPU returns the CPU time that each primary's main thread has used, by address.
	RedisCPU func(context.Context) (map[string]time.Duration, error)
	Log      *slog.Logger

	last sample
}

// sample is Redis's CPU time at one time.
type sample struct {
	at       time.Time
	redisCPU map[string]time.Duration // nil if it was not read
}

// Run checks once an Interval until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	for tick := time.Tick(Interval); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		if err := w.check(ctx, time.Now()); err != nil {
			w.Log.Debug("cannot advise on layouts", "error", err) // Redis's failures are reported elsewhere
		}
	}
}

// check compares Redis's CPU time with that of the last call.
func (w *Watcher) check(ctx context.Context, now time.Time) (err error) {
	before := w.last
	w.last = sample{at: now}
	candidates := w.candidates(now)
	if len(candidates) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, Interval)
	defer cancel()
	w.last.redisCPU, err = w.RedisCPU(ctx)
	if err != nil {
		return err
	}

	load := cpuPercents(before, w.last)
	var list []Advice
	for _, c := range candidates {
		percent := w.busiest(c.topic, load)
		age := now.Sub(time.UnixMilli(c.topic.CreatedMs))
		if percent >= minRedisCPUPercent && age >= minTopicAge {
			c.advice.RedisCPUPercent = percent
			list = append(list, c.advice)
		}
	}
	if len(list) == 0 {
		return nil
	}

	return w.Store.Put(ctx, list, now)
}

// candidate is a topic with the advice that it gets if Redis is busy.
type candidate struct {
	topic  *metadata.Topic
	advice Advice
}

// candidates returns the topics that have just got many large batches of small records.
func (w *Watcher) candidates(now time.Time) (list []candidate) {
	for name, traffic := range w.Traffic() {
		if traffic.Batches == 0 || traffic.Records == 0 {
			continue
		}

		t := w.Topic(name)
		if t == nil || !canSwitch(t) {
			continue
		}

		a := Advice{
			Topic:            name,
			TopicID:          t.ID,
			TimeMs:           now.UnixMilli(),
			RecordsPerSecond: int64(float64(traffic.Records) / metrics.TopicTrafficWindow.Seconds()),
			RecordsPerBatch:  traffic.Records / traffic.Batches,
			RecordBytes:      traffic.BytesIn / traffic.Records,
		}

		// A broker sees only the partitions that it leads, but at least one leader takes an even share of the topic.
		leaders := min(int64(len(w.Brokers())), int64(t.Partitions))
		heavy := a.RecordsPerSecond*leaders >= minRecordsPerSecond
		if heavy && a.RecordsPerBatch >= minRecordsPerBatch && a.RecordBytes <= maxRecordBytes {
			list = append(list, candidate{t, a})
		}
	}
	return list
}

// busiest returns the highest load among the primaries that hold a topic.
func (w *Watcher) busiest(t *metadata.Topic, load map[string]int64) (percent int64) {
	for partition := range t.Partitions {
		percent = max(percent, load[w.ShardOf(t.Name, partition)])
	}
	return percent
}

// cpuPercents returns the share of the time between two samples that each primary has worked.
func cpuPercents(before, after sample) map[string]int64 {
	percents := map[string]int64{}
	for primary, earlier := range before.redisCPU {
		used := after.redisCPU[primary] - earlier
		percents[primary] = min(int64(100*used/after.at.Sub(before.at)), 100)
	}
	return percents
}
