package api

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchPlan is a Fetch request merged with its session.
type fetchPlan struct {
	partitions  []fetchPartition
	session     *fetchSession // nil without a session
	incremental bool          // the response includes only changed partitions
	maxWait     time.Duration
	minBytes    int
	maxBytes    int
}

// planFetch applies the request to its session (KIP-227). An error fails the whole request.
func (h *fetchHandler) planFetch(req *kmsg.FetchRequest) (*fetchPlan, error) {
	if req.MaxBytes < 0 {
		return nil, refuse(kerr.InvalidRequest, "max_bytes is %d", req.MaxBytes)
	}
	if req.IsolationLevel != 0 && req.IsolationLevel != 1 {
		return nil, refuse(kerr.InvalidRequest, "isolation level is %d", req.IsolationLevel)
	}
	plan := &fetchPlan{
		maxWait:  time.Duration(max(req.MaxWaitMillis, 0)) * time.Millisecond,
		minBytes: int(req.MinBytes),
		maxBytes: min(int(req.MaxBytes), h.fetchMaxBytes),
	}
	if limit := h.fetchMaxWait; limit > 0 {
		plan.maxWait = min(plan.maxWait, limit)
	}
	plan.minBytes = min(plan.minBytes, plan.maxBytes)
	byID := req.Version >= 13
	requested := h.requestedPartitions(req, byID)
	switch {
	case req.Version < 7 || req.SessionEpoch == sessionEpochFinal:
		h.sessions.close(req.SessionID)
		plan.setPartitions(requested)
	case req.SessionEpoch == sessionEpochInitial:
		h.sessions.close(req.SessionID)
		plan.setPartitions(requested)
		plan.session = h.sessions.open(h.now(), byID, requested)
	default:
		return plan, h.resume(plan, req, requested, byID)
	}
	return plan, nil
}

// resume applies an incremental fetch, which lists only the changed partitions, to its session.
func (h *fetchHandler) resume(plan *fetchPlan, req *kmsg.FetchRequest, requested []*sessionPartition, byID bool) error {
	fs, err := h.sessions.resume(h.now(), req.SessionID, req.SessionEpoch, byID)
	if err != nil {
		return err
	}
	defer fs.mu.Unlock()
	fs.update(requested)
	fs.forget(forgottenPartitions(req, byID))
	if len(fs.partitions) == 0 {
		h.sessions.close(fs.id)
		return nil
	}
	if !h.sessions.resized(fs, len(fs.partitions)) {
		return refuse(kerr.FetchSessionIDNotFound, "fetch session %d exceeds the partition limit of the session cache",
			fs.id)
	}
	plan.setPartitions(fs.order)
	plan.session, plan.incremental = fs, true
	return nil
}

// setPartitions sets the partitions to read. It copies their parameters, because the session's next fetch may change
// them while this one is running.
func (plan *fetchPlan) setPartitions(partitions []*sessionPartition) {
	plan.partitions = make([]fetchPartition, len(partitions))
	for i, p := range partitions {
		plan.partitions[i] = fetchPartition{sessionPartition: p, params: p.params, next: p.params.offset, due: true}
	}
}

// requestedPartitions lists the request's partitions in order. For a duplicate, the last entry's parameters apply.
func (h *fetchHandler) requestedPartitions(req *kmsg.FetchRequest, byID bool) []*sessionPartition {
	n := 0
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	requested := make([]*sessionPartition, 0, n)
	var seen map[topicPartition]*sessionPartition
	if n > 1 {
		seen = make(map[topicPartition]*sessionPartition, n)
	}
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p := newSessionPartition(t, &t.Partitions[j], byID)
			if before := seen[p.topicPartition]; before != nil {
				before.params = p.params
				continue
			}
			if seen != nil {
				seen[p.topicPartition] = p
			}
			requested = append(requested, p)
		}
	}
	return requested
}

func newSessionPartition(t *kmsg.FetchRequestTopic, p *kmsg.FetchRequestTopicPartition, byID bool) *sessionPartition {
	sp := &sessionPartition{
		topicPartition: topicPartition{partition: p.Partition},
		params: fetchParams{
			offset: p.FetchOffset, maxBytes: p.PartitionMaxBytes, leaderEpoch: p.CurrentLeaderEpoch,
			lastFetchedEpoch: p.LastFetchedEpoch,
		},
		highWatermark: -1,
		logStart:      -1,
	}
	if byID {
		sp.id = t.TopicID
	} else {
		sp.topic = strings.Clone(t.Topic) // the session must not pin the request's buffer
	}
	return sp
}

func forgottenPartitions(req *kmsg.FetchRequest, byID bool) []topicPartition {
	var keys []topicPartition
	for i := range req.ForgottenTopics {
		t := &req.ForgottenTopics[i]
		for _, p := range t.Partitions {
			key := topicPartition{topic: t.Topic, partition: p}
			if byID {
				key = topicPartition{id: t.TopicID, partition: p}
			}
			keys = append(keys, key)
		}
	}
	return keys
}

// update adds partitions to the session or replaces their parameters. The caller holds fs.mu.
func (fs *fetchSession) update(requested []*sessionPartition) {
	for _, p := range requested {
		if existing := fs.partitions[p.topicPartition]; existing != nil {
			existing.params = p.params
			continue
		}
		fs.partitions[p.topicPartition] = p
		fs.order = append(fs.order, p)
	}
}

// forget drops partitions from the session. The caller holds fs.mu.
func (fs *fetchSession) forget(keys []topicPartition) {
	if len(keys) == 0 {
		return
	}
	for _, key := range keys {
		delete(fs.partitions, key)
	}
	fs.order = slices.DeleteFunc(fs.order, func(p *sessionPartition) bool {
		return fs.partitions[p.topicPartition] != p
	})
}

// rotate moves the partitions that returned records to the end of the order, so that none starves when responses are
// full. The caller holds fs.mu.
func (fs *fetchSession) rotate() {
	served := func(p *sessionPartition) int {
		if p.served {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(fs.order, func(a, b *sessionPartition) int { return served(a) - served(b) })
	for _, p := range fs.order {
		p.served = false
	}
}
