package activity

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// copyRequester is the sender's name in a report that requests a copy. No broker has it.
const copyRequester = "copy"

// topicID identifies a topic in requests.
func topicID(topic uuid.UUID) ID { return IDOf(partition.Ref{ID: topic}) }

// RequestCopy asks the worker of a topic to copy all its records, at its next poll. The request may be lost.
func RequestCopy(ctx context.Context, redis Redis, namespace string, topic uuid.UUID) error {
	encoded := binary.BigEndian.AppendUint64(nil, uint64(topicID(topic)))
	return redis.ReportActivity(ctx, key(namespace), Report{Broker: copyRequester, Partitions: string(encoded)})
}

// CopyRequests holds the requests that one worker has received. The zero value is empty. It is safe for concurrent use.
type CopyRequests struct {
	mu     sync.Mutex
	topics map[ID]bool
}

// Add records a request from the worker's own process.
func (r *CopyRequests) Add(topic uuid.UUID) { r.add(topicID(topic)) }

func (r *CopyRequests) add(id ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.topics == nil {
		r.topics = map[ID]bool{}
	}
	r.topics[id] = true
}

// Take removes all requests, and returns the test for a topic that they name. That is nil if there are none, or r is.
func (r *CopyRequests) Take() func(topic uuid.UUID) bool {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	topics := r.topics
	r.topics = nil
	if topics == nil {
		return nil
	}
	return func(topic uuid.UUID) bool { return topics[topicID(topic)] }
}
