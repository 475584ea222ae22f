package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
)

// The acknowledgement types.
const accept, release, reject int8 = 1, 2, 3

type ack = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

// member reads one partition, whatever it is assigned: leaders do not check assignments.
type member struct {
	*Queue
	id        string
	partition int32
	client    *kgo.Client
	random    *rand.Rand

	leader  *kgo.Broker // nil: it has to be looked up, and a session opened
	topicID [16]byte
	epoch   int32 // of the session's next request
	acks    []ack // for the next request
}

// work fetches and acknowledges until ctx ends. After an error it abandons its records, whose locks then expire.
func (m *member) work(ctx context.Context) {
	defer m.client.Close()
	var beating sync.WaitGroup
	defer beating.Wait()
	beating.Go(func() { m.heartbeat(ctx) })
	for ctx.Err() == nil {
		_ = poll(ctx, func(attempt context.Context) error { // it fails only when ctx has ended
			err := m.step(attempt)
			if err != nil && ctx.Err() == nil {
				m.failed(err)
				m.leader, m.acks = nil, nil
			}
			return err
		})
	}
}

func (m *member) failed(err error) {
	kind := "a connection error"
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		kind = code.Message
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.errors[kind]++
}

// heartbeat keeps the member in its group, and joins again after an error.
func (m *member) heartbeat(ctx context.Context) {
	request := kmsg.ShareGroupHeartbeatRequest{
		GroupID: m.cfg.Group, MemberID: m.id, SubscribedTopicNames: []string{m.cfg.Topic},
	}
	for tick := time.Tick(requestTimeout); ; {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		sent := request // the client may still read it after a timeout
		if r, err := sent.RequestWith(limited, m.client); err == nil {
			request.MemberEpoch = r.MemberEpoch // 0 with an error
		}
		cancel()
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func (m *member) step(ctx context.Context) error {
	switch {
	case m.leader == nil:
		return m.findLeader(ctx)
	case len(m.acks) > 0 && m.random.IntN(2) == 0:
		return m.acknowledge(ctx)
	}
	return m.fetch(ctx)
}

func (m *member) findLeader(ctx context.Context) error {
	r, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &m.cfg.Topic}}}).RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	for _, p := range r.Topics[0].Partitions {
		if p.Partition == m.partition && p.Leader >= 0 {
			m.leader, m.topicID, m.epoch = m.client.Broker(int(p.Leader)), r.Topics[0].TopicID, 0
			return nil
		}
	}
	return kerr.LeaderNotAvailable
}

func (m *member) acknowledge(ctx context.Context) (err error) {
	defer func() { m.record(err == nil) }()
	p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: m.partition}
	for _, a := range m.acks {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches,
			kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(a))
	}
	r, err := (&kmsg.ShareAcknowledgeRequest{
		GroupID: &m.cfg.Group, MemberID: &m.id, ShareSessionEpoch: m.epoch,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: m.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}},
		},
	}).RequestWith(ctx, m.leader)
	if m.epoch++; err != nil {
		return err
	}
	if r.ErrorCode != 0 {
		return kerr.ErrorForCode(r.ErrorCode)
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

func (m *member) fetch(ctx context.Context) error {
	requested := m.clock.Add(1)
	r, err := (&kmsg.ShareFetchRequest{
		GroupID: &m.cfg.Group, MemberID: &m.id, ShareSessionEpoch: m.epoch, MaxWaitMillis: 1000, MinBytes: 1,
		MaxBytes: 1 << 20, MaxRecords: 1 + m.random.Int32N(200), ShareAcquireMode: int8(m.random.IntN(2)),
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{
			{Partition: m.partition, AcknowledgementBatches: m.acks},
		}}},
	}).RequestWith(ctx, m.leader)
	if m.epoch++; err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		m.record(false)
		return err
	}
	p := &r.Topics[0].Partitions[0]
	m.record(p.AcknowledgeErrorCode == 0)
	return cmp.Or(m.process(p, requested), kerr.ErrorForCode(p.ErrorCode))
}

// process records the acquired records, and decides on each. One that is missing from the batches gets no verdict.
func (m *member) process(p *kmsg.ShareFetchResponseTopicPartition, requested int64) error {
	decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{},
		&kmsg.FetchResponseTopicPartition{RecordBatches: p.Records}, kgo.DefaultDecompressor(), nil)
	if decoded.Err != nil {
		return fmt.Errorf("%w: %w", kerr.CorruptMessage, decoded.Err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range decoded.Records {
		i := slices.IndexFunc(p.AcquiredRecords, func(a kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) bool {
			return a.FirstOffset <= r.Offset && r.Offset <= a.LastOffset
		})
		if i < 0 {
			continue
		}
		count, kind := p.AcquiredRecords[i].DeliveryCount, accept
		switch n := m.random.IntN(20); {
		case n == 0:
			kind = reject
		case n == 1 && count == 1:
			kind = release
		}
		m.acks = append(m.acks, ack{FirstOffset: r.Offset, LastOffset: r.Offset, AcknowledgeTypes: []int8{kind}})
		m.run.Deliveries = append(m.run.Deliveries,
			checker.Delivery{Partition: m.partition, Entry: load.Entry(r), Count: count, Requested: requested})
	}
	return nil
}

// record adds the verdicts that were sent to the history.
func (m *member) record(confirmed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range m.acks {
		if a.AcknowledgeTypes[0] == release {
			continue
		}
		v := checker.Verdict{Partition: m.partition, Offset: a.FirstOffset}
		if confirmed {
			v.Confirmed = m.clock.Add(1)
			m.confirmed[m.partition]++
		}
		m.run.Verdicts = append(m.run.Verdicts, v)
	}
	m.acks = nil
}
