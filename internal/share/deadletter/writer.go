// Package deadletter writes the records that a share group has given up on to its dead-letter topic (KIP-1191).
package deadletter

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// ErrRefused means that the topic cannot take the dead letters, and that retrying will not help.
var ErrRefused = errors.New("the dead-letter topic cannot be used")

// maxBatchBytes bounds a batch of several dead letters, and a read of their records.
const maxBatchBytes = 256 << 10

// Topic is a topic that accepts dead letters.
type Topic struct {
	ID              uuid.UUID
	Partitions      int32
	MaxMessageBytes int
}

// Writer writes dead letters. It is safe for concurrent use. Its functions return ErrRefused for permanent failures.
type Writer struct {
	// Prefix is errors.deadletterqueue.topic.name.prefix.
	Prefix string
	Logs   share.Reader
	// Find returns a topic, which it may create.
	Find func(ctx context.Context, name string) (Topic, error)
	// Append appends a batch on whichever broker leads the partition, and waits as for acks=all.
	Append func(ctx context.Context, topic uuid.UUID, partition int32, raw []byte) error
}

// Job is the records of one share-partition that wait for the dead-letter topic.
type Job struct {
	Group string
	share.Config
	Source share.Source
	Failed []delivery.Failed // not empty
}

// Result says which records of a job are settled: those below End.
type Result struct {
	End, Records int64
	// Dropped is why they were not written, or nil.
	Dropped error
}

// Write writes the first records of a job as one batch. After an error the job should be repeated, which can write
// records twice. As in Kafka, records that the topic refuses are dropped, so that they do not stop their partition.
func (w *Writer) Write(ctx context.Context, job Job) (Result, error) {
	topic, err := w.find(ctx, job.DeadLetterTopic)
	if errors.Is(err, ErrRefused) {
		all := Result{End: job.Failed[len(job.Failed)-1].Last + 1, Dropped: err}
		for _, f := range job.Failed {
			all.Records += f.Last - f.First + 1
		}
		return all, nil
	}
	if err != nil {
		return Result{}, err
	}
	l := newLetters(job, topic.MaxMessageBytes)
	if job.CopyRecords {
		err = w.copyRecords(ctx, l)
	} else {
		l.addBelow(job.Failed[len(job.Failed)-1].Last + 1)
	}
	if err != nil {
		return Result{}, fmt.Errorf("read the records: %w", err)
	}
	err = w.Append(ctx, topic.ID, job.Source.Partition%topic.Partitions, l.builder.Finish())
	if errors.Is(err, ErrRefused) {
		l.Dropped, err = err, nil
	}
	return l.Result, err
}

func (w *Writer) find(ctx context.Context, name string) (Topic, error) {
	switch {
	case name == "":
		return Topic{}, fmt.Errorf("%w: %s was removed", ErrRefused, share.DeadLetterSetting)
	case !strings.HasPrefix(name, w.Prefix):
		return Topic{}, fmt.Errorf("%w: %s does not begin with %q (errors.deadletterqueue.topic.name.prefix)",
			ErrRefused, name, w.Prefix)
	}
	return w.Find(ctx, name)
}

// copyRecords adds the letters that one read covers. A record that the log no longer has gets only the headers.
func (w *Writer) copyRecords(ctx context.Context, l *letters) error {
	req := l.Source.Encoding
	req.Offset = l.Failed[0].First
	req.MaxBytes, req.AtLeastOne = maxBatchBytes, true
	bounds, err := share.Read(ctx, w.Logs, l.Source.Ref, req, func(page share.Page) error {
		for _, raw := range page.Batches {
			if more, err := l.addBatch(raw); err != nil || !more {
				return err
			}
		}
		return nil
	})
	switch {
	case errors.Is(err, partition.ErrOffsetOutOfRange):
		l.addBelow(max(bounds.LogStart, req.Offset+1))
	case l.Records > 0:
	case errors.Is(err, partition.ErrCorruptValue), errors.Is(err, batch.ErrCorrupt):
		l.addBelow(req.Offset + 1)
	case err == nil:
		return partition.ErrRemoteUnavailable // the read is still running
	default:
		return err
	}
	return nil
}

// letters builds the batch for a job, whose Failed it consumes.
type letters struct {
	Job
	Result
	builder  batch.Builder
	maxBytes int // of a batch in the topic
	now      int64
}

func newLetters(job Job, maxBytes int) *letters {
	l := &letters{Job: job, maxBytes: maxBytes, now: time.Now().UnixMilli()}
	l.Failed = append([]delivery.Failed(nil), job.Failed...)
	l.builder.Reset(nil, batch.BuildOptions{LeaderEpoch: -1, MaxBytes: min(maxBytes, maxBatchBytes)})
	return l
}

// addBatch adds the letters up to the end of a batch of the source, and reports whether there is room for more.
func (l *letters) addBatch(raw []byte) (more bool, err error) {
	h, _ := batch.Peek(raw)
	if !batch.IsControl(raw) {
		b, err := batch.Open(raw)
		if err != nil {
			return false, err
		}
		defer b.Release()
		var r record.Record
		for cursor := b.Cursor(); cursor.Next(&r); {
			if !l.addBelow(r.Offset) {
				return false, nil
			}
			if l.Failed[0].First == r.Offset && !l.add(r.Key, r.Value) {
				return false, nil
			}
		}
	}
	return l.addBelow(h.LastOffset + 1), nil
}

// addBelow adds letters without a record for the offsets below end. It reports whether more can and must be added.
func (l *letters) addBelow(end int64) bool {
	for len(l.Failed) > 0 && l.Failed[0].First < end {
		if !l.add(nil, nil) {
			return false
		}
	}
	return len(l.Failed) > 0
}

// recordOverhead is more than the encoding adds to a record's key, value and headers.
const recordOverhead = 32

// add adds the next letter, and reports whether it fitted. A record that the topic could never take is left out of it.
func (l *letters) add(key, value []byte) bool {
	f := &l.Failed[0]
	r := record.Record{Offset: l.Records, Timestamp: l.now, Key: key, Value: value, Headers: l.headers(f)}
	if batch.HeaderSize+recordOverhead+len(key)+len(value)+len(r.Headers) > l.maxBytes {
		r.Key, r.Value = nil, nil
	}
	if !l.builder.Put(&r) {
		return false
	}
	f.First++
	l.End = f.First
	l.Records++
	if f.First > f.Last {
		l.Failed = l.Failed[1:]
	}
	return true
}

// headers returns Kafka's headers for the first record of f.
func (l *letters) headers(f *delivery.Failed) []byte {
	message := "Offset delivery count exceeded the threshold."
	if f.Rejected {
		message = "Offset rejected by client."
	}
	all := [][2]string{
		{"topic", l.Source.Topic},
		{"partition", strconv.Itoa(int(l.Source.Partition))},
		{"offset", strconv.FormatInt(f.First, 10)},
		{"group", l.Group},
		{"delivery.count", strconv.Itoa(int(f.Count))},
		{"message", message},
	}
	section := binary.AppendVarint(nil, int64(len(all)))
	for _, h := range all {
		section = record.AppendHeader(section, "__dlq.errors."+h[0], []byte(h[1]))
	}
	return section
}
