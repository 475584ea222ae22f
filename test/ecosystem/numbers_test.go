package ecosystem_test

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// produceNumbers spreads the numbers from first up to end, which is excluded, over a topic's partitions.
func (w *world) produceNumbers(topic string, partitions, first, end int) {
	var records []*kgo.Record
	for n := first; n < end; n++ {
		records = append(records, record(topic, int32(n%partitions), strconv.Itoa(n)))
	}
	w.produce(records...)
}

// requireNumbersOnce waits for the numbers below end, and requires that the topic has no other committed records.
func (w *world) requireNumbersOnce(topic string, end int) {
	w.t.Helper()
	consumer := w.open(kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
	defer consumer.Close()
	missing := map[string]bool{}
	for n := range end {
		missing[strconv.Itoa(n)] = true
	}

	next := map[int32]int64{}
	poll := func() {
		fetches := consumer.PollFetches(w.context())
		if err := fetches.Err(); err != nil {
			w.t.Fatalf("%s lacks %d of %d records: %v", topic, len(missing), end, err)
		}
		for r := range fetches.RecordsAll() {
			next[r.Partition] = r.Offset + 1
			if !r.Attrs.IsControl() && !missing[string(r.Value)] {
				w.t.Fatalf("%s repeats %q in partition %d at offset %d", topic, r.Value, r.Partition, r.Offset)
			}
			delete(missing, string(r.Value))
		}
	}
	for len(missing) > 0 {
		poll()
	}

	_, ends := w.bounds(topic)
	for partition, end := range ends[topic] {
		for next[partition] < end.Offset {
			poll()
		}
	}
}
