// Package ingest writes the JSON events of an HTTP request to a topic. It first turns the whole body into record
// batches, so that a mistake anywhere in it leaves the topic unchanged. It then sends them as an idempotent producer
// with the rights of the caller, so the brokers apply their ACLs, quotas and validation.
package ingest

import (
	"context"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	// MaxBodyBytes bounds a body both as it is sent and after it is unpacked.
	MaxBodyBytes = 16 << 20
	// MaxRecords bounds the events of one request.
	MaxRecords = 100_000
	// ClientID is the client id to which quotas apply.
	ClientID = "korvet-http"
)

// Request is one body with its destination.
type Request struct {
	Topic     *metadata.Topic
	User      string
	MayRead   bool // the user may read the topic
	Body      io.Reader
	BodyBytes int64 // as announced, or -1
	KeyFields []string
	Encoders  messages.Encoders
	Cluster   Cluster
}

// Cluster reaches the brokers with the rights of a request's user.
type Cluster struct {
	// Self is the broker that gets its requests directly. Those to other brokers may be delivered twice.
	Self   int32
	Broker func(id int32) kmsg.Requestor
	// Client returns a client that must be closed. It is needed only to read the keys of a compacted topic.
	Client func() (*kgo.Client, error)
}

// Writer is safe for concurrent use.
type Writer struct {
	memory *memory
	topics *topicStates
	mutes  *mutes
	now    func() time.Time
}

// NewWriter returns a writer whose requests share memoryBytes. One request at a time may exceed that.
func NewWriter(memoryBytes int64) *Writer {
	return &Writer{memory: newMemory(memoryBytes), topics: newTopicStates(), mutes: newMutes(), now: time.Now}
}

// Write stores a request's events, and returns once the brokers have acknowledged them with acks=all. After a *Refusal,
// nothing was sent. An *Incomplete says which records were written.
func (w *Writer) Write(ctx context.Context, r Request) (*Result, error) {
	if r.Topic.Config.Compact && len(r.KeyFields) == 0 {
		return nil, refuse(Invalid, "the topic is compacted, so its records need keys: name their field with key_field")
	}
	if err := w.mutes.await(ctx, r.User, w.now()); err != nil {
		return nil, err
	}

	held, err := w.memory.admit(ctx)
	if err != nil {
		return nil, err
	}
	defer held.release()

	state := w.topics.of(r.Topic)
	body := newBody(r, held, w.now())
	defer body.batches.release()
	body.place = state.placer(ctx, r, w.now(), body.warn)
	if err := body.read(ctx); err != nil {
		return nil, err
	}

	d := delivery{Request: r, state: state, batches: body.batches, began: w.now()}
	d.throttled = func(pause time.Duration) { w.mutes.extend(r.User, w.now().Add(pause)) }
	if err := d.send(ctx); err != nil {
		return nil, body.batches.incomplete(err)
	}
	return body.result(), nil
}
