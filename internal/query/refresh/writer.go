package refresh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	bufferedBytes = 8 << 20
	// patience bounds each wait for the brokers, so that a full Redis becomes the view's error.
	patience = 30 * time.Second
	// abortPatience is short, since the view's next refresher aborts the transaction too.
	abortPatience = 2 * time.Second
)

// writer holds a view's transactional id. After an error it must be closed.
type writer struct {
	refresher *Refresher
	topic     *metadata.Topic
	client    *kgo.Client

	isOpen     bool // it is in a transaction
	lastOffset atomic.Int64
	failure    atomic.Pointer[error] // the first
	// end is the topic's log after the last commit.
	end overlay.Log
}

// newWriter fences the topic's earlier writers. Their last transaction has all its markers when it returns.
func (r *Refresher) newWriter(ctx context.Context, topic *metadata.Topic) (*writer, error) {
	client, err := r.Client(
		kgo.TransactionalID(security.RefresherIDPrefix+topic.Name), kgo.TransactionTimeout(r.TransactionTimeout),
		kgo.DefaultProduceTopic(topic.Name), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(max(topic.Config.MaxMessageBytes, 1024)), kgo.BrokerMaxWriteBytes(1<<30),
		kgo.MaxBufferedBytes(max(bufferedBytes, int(topic.Config.MaxMessageBytes))), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100*time.Millisecond),
	)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, _, err := client.ProducerID(ctx); err != nil {
		client.Close()
		return nil, fmt.Errorf("take over the view's topic: %w", err)
	}
	return &writer{refresher: r, topic: topic, client: client}, nil
}

// suits reports whether the writer can go on with a version of the view's topic, and adopts that.
func (w *writer) suits(topic *metadata.Topic) bool {
	if topic.ID != w.topic.ID || topic.Config.MaxMessageBytes != w.topic.Config.MaxMessageBytes {
		return false
	}
	w.topic = topic
	return true
}

// add writes a change, in the transaction that it begins if need be.
func (w *writer) add(ctx context.Context, c change) error {
	if !w.isOpen {
		if err := w.client.BeginTransaction(); err != nil {
			return fmt.Errorf("begin a transaction: %w", err)
		}
		w.isOpen = true
	}

	record := &kgo.Record{Key: bytes.Clone(c.key), Value: bytes.Clone(c.value)}
	if c.origins != nil {
		record.Headers = []kgo.RecordHeader{{Key: originsHeader, Value: bytes.Clone(c.origins)}}
	}
	stuck := time.AfterFunc(patience, w.client.Close) // Produce blocks while the buffer is full.
	defer stuck.Stop()
	w.client.Produce(ctx, record, w.noteResponse)
	return w.err()
}

func (w *writer) noteResponse(record *kgo.Record, err error) {
	if err != nil {
		w.failure.CompareAndSwap(nil, &err)
	}
	w.lastOffset.Store(record.Offset)
}

var errNotTaken = fmt.Errorf("the topic has taken no records for %s: check whether Redis is full", patience)

func (w *writer) err() error {
	failure := w.failure.Load()
	switch {
	case failure == nil:
		return nil
	case errors.Is(*failure, kerr.MessageTooLarge):
		return invalid("a row is larger than the topic's max.message.bytes of %d: raise that with `korvet topics alter %s`, "+
			"or leave out large columns", w.topic.Config.MaxMessageBytes, w.topic.Name)
	case errors.Is(*failure, kgo.ErrClientClosed):
		return errNotTaken
	}
	return fmt.Errorf("write to the view's topic: %w", *failure)
}

// flush returns once the topic has all changes, uncommitted.
func (w *writer) flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := w.client.Flush(ctx); err != nil {
		return errNotTaken
	}
	return w.err()
}

// commit returns once readers see the changes. It sends nothing if there are none.
func (w *writer) commit(ctx context.Context) error {
	if !w.isOpen {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	w.isOpen = false
	if err := w.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("commit the view's changes: %w", err)
	}

	// The marker may follow the response. Until it does, the topic's table lacks the rows that the next refresh compares with.
	for backoff := (wait.Backoff{First: time.Millisecond, Max: 100 * time.Millisecond}); ; {
		logs, err := w.refresher.Logs.Peek(ctx, w.topic)
		if err == nil && len(logs) == 1 && logs[0].End > w.lastOffset.Load() {
			w.end = logs[0]
			w.end.End = w.lastOffset.Load() + 2 // Whatever follows the marker is another refresher's.
			return nil
		}
		if !backoff.Sleep(ctx) {
			return errors.New("the view's changes were committed, but have not become visible")
		}
	}
}

// close aborts an open transaction, which would hold up the topic's readers until it times out.
func (w *writer) close() {
	if w.isOpen {
		ctx, cancel := context.WithTimeout(context.Background(), abortPatience)
		defer cancel()
		if w.client.AbortBufferedRecords(ctx) == nil {
			_ = w.client.EndTransaction(ctx, kgo.TryAbort)
		}
	}
	w.client.Close()
}
