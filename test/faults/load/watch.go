package load

import (
	"fmt"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/test/faults/checker"
)

// Watch returns a function that lists the partitions without progress since this call. A partition has made progress
// when each producer has had a new record acknowledged there, and every consumer has read it.
func (l *Load) Watch() func() []string {
	sent := make([]int, len(l.producers))
	for i, p := range l.producers {
		sent[i] = p.sent()
	}
	return func() (stalled []string) {
		for partition := range int32(l.cfg.Partitions) {
			if who := l.stalled(partition, sent); who != "" {
				stalled = append(stalled, fmt.Sprintf("%s on %s/%d", who, l.cfg.Topic, partition))
			}
		}
		return stalled
	}
}

// stalled names a client without progress in a partition, or returns "".
func (l *Load) stalled(partition int32, sent []int) string {
	for i, p := range l.producers {
		offset, ok := p.firstAcked(partition, sent[i])
		if !ok {
			return fmt.Sprint("producer-", i, p.failures())
		}
		for _, c := range l.consumers {
			c.mu.Lock()
			position := c.positions()[partition]
			c.mu.Unlock()
			if position <= offset {
				return c.name
			}
		}
	}
	return ""
}

// failures describes the errors with which records have failed, or is empty if none has.
func (p *Producer) failures() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.errors) == 0 {
		return ""
	}
	return fmt.Sprintf(" %q", slices.Sorted(maps.Keys(p.errors)))
}

// firstAcked returns the offset of a partition's first acknowledged record from a sequence number on.
func (p *Producer) firstAcked(partition int32, from int) (offset int64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.history[from:] {
		if s.Partition == partition && s.Outcome == checker.Acked {
			return s.Offset, true
		}
	}
	return 0, false
}

// StartGroup has a librdkafka group read the topic until stop is called. watch is Watch for that group alone.
func (l *Load) StartGroup(with *Librdkafka) (watch func() func() []string, stop func(), _ error) {
	group, err := with.startGroup(l.cfg.Brokers, l.cfg.Topic)
	if err != nil {
		return nil, nil, err
	}

	producer := l.producers[0]
	return func() func() []string {
		sent := producer.sent()
		return func() (stalled []string) {
			for partition := range int32(l.cfg.Partitions) {
				offset, acked := producer.firstAcked(partition, sent)
				if !acked || group.position(partition) <= offset {
					stalled = append(stalled, fmt.Sprintf("librdkafka's group on %s/%d", l.cfg.Topic, partition))
				}
			}
			return stalled
		}
	}, group.stop, nil
}

// sent returns the number of records that the producer has sent.
func (p *Producer) sent() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.history)
}
