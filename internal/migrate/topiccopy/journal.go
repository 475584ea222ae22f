package topiccopy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// journalPrefix, followed by the target's name, is the name of a journal topic.
const journalPrefix = "__korvet_migrate."

// JournalName is the topic with the journal of the migration to a target.
func JournalName(target string) string { return journalPrefix + target }

// maxEntryBytes bounds a journal entry. It is well below the default of max.message.bytes.
const maxEntryBytes = 900_000

// journal is a migration's write-ahead log, in a topic with one partition. Its writer is fenced by the producer epoch:
// each run takes the next epoch, and the broker then rejects earlier runs.
type journal struct {
	cluster  *migrate.Cluster
	topic    *topic
	producer int64
	epoch    int16
	sequence int32
	next     int64 // the offset of the next entry
}

// openJournal opens a journal. It returns kerr.UnknownTopicOrPartition if there is none.
func openJournal(ctx context.Context, c *migrate.Cluster, target string) (*journal, error) {
	t, err := lookUp(ctx, c, JournalName(target))
	if err != nil {
		return nil, err
	}
	return &journal{cluster: c, topic: t}, nil
}

// createJournal creates the journal topic unless it exists.
func createJournal(ctx context.Context, c *migrate.Cluster, target string) (*journal, error) {
	name := JournalName(target)
	configs := map[string]string{
		"cleanup.policy":    "delete",
		"retention.ms":      "-1",
		"retention.bytes":   "-1",
		"max.message.bytes": "1048588",
	}
	results, err := c.CreateTopics(ctx, migrate.Create, migrate.NewTopic{Name: name, Partitions: 1, Configs: configs})
	err = cmp.Or(err, results[name].Err)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, fmt.Errorf("create topic %s: %w", name, err)
	}

	t, err := lookUpKnown(ctx, c, name)
	if err != nil {
		return nil, err
	}
	return &journal{cluster: c, topic: t}, nil
}

// read calls each for the entries from j.next to the log end, advancing j.next.
func (j *journal) read(ctx context.Context, each func(offset int64, e Entry) error) error {
	for {
		f, err := fetchOne(ctx, j.cluster, j.topic, 0, j.next, 0)
		if err != nil {
			return fmt.Errorf("read journal: %w", err)
		}
		for _, r := range f.records {
			if r.Offset != j.next {
				return fmt.Errorf("read journal: entry %d is missing", j.next)
			}
			e, err := decodeEntry(r.Value)
			if err != nil {
				return fmt.Errorf("read journal at offset %d: %w", r.Offset, err)
			}
			if err := each(r.Offset, e); err != nil {
				return err
			}
			j.next = r.Offset + 1
		}
		if len(f.records) == 0 && j.next >= f.end {
			return nil
		}
	}
}

// takeOver makes this process the journal's only writer, and reads the journal up to its own Run entry.
func (j *journal) takeOver(ctx context.Context, run Run, each func(offset int64, e Entry) error) error {
	const tries = 20 // others may start at the same time
	for range tries {
		mine, err := j.claim(ctx, run, each)
		if mine || err != nil {
			return err
		}
	}
	return errors.New("take over the migration: other runs keep taking it over; stop them first")
}

// claim reads the journal, appends a Run entry with the next epoch, and reports whether that entry is the last.
func (j *journal) claim(ctx context.Context, run Run, each func(offset int64, e Entry) error) (mine bool, err error) {
	watch := func(offset int64, e Entry) error {
		mine = false
		// If two first runs start at once, the producer id of the entry at offset 0 wins.
		if r := e.Run; r != nil && (offset == 0 || r.Producer == j.producer) {
			j.producer, j.epoch = r.Producer, r.Epoch
			mine = r.Nonce == run.Nonce
		}
		return each(offset, e)
	}
	if err := j.read(ctx, watch); err != nil {
		return false, err
	}
	mine = false
	run.Producer, run.Epoch = j.producer, j.epoch+1
	if j.next == 0 {
		run.Producer, err = j.newProducer(ctx)
		if err != nil {
			return false, err
		}
		run.Epoch = 0
	}
	if run.Epoch < 0 {
		return false, errors.New("take over the migration: it was started too often")
	}
	j.sequence = 0
	_, err = j.send(ctx, run.Producer, run.Epoch, Entry{Run: &run})
	if err != nil && !errors.Is(err, ErrTakenOver) {
		return false, err
	}
	if err := j.read(ctx, watch); err != nil {
		return false, err
	}
	j.sequence = 1
	return mine, nil
}

// newProducer gets a new producer id from the cluster.
func (j *journal) newProducer(ctx context.Context) (int64, error) {
	id := int64(-1)
	err := retry(ctx, j.cluster, j.topic, "get a producer id for", func(*topic) error {
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, j.cluster.Client)
		if err != nil {
			return err
		}
		id = resp.ProducerID
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return id, err
}

// append stores an entry durably.
func (j *journal) append(ctx context.Context, e Entry) error {
	base, err := j.send(ctx, j.producer, j.epoch, e)
	if err != nil {
		return err
	}
	if base != j.next {
		return fmt.Errorf("write journal: an entry is at offset %d, not %d: %w", base, j.next, ErrTakenOver)
	}
	j.sequence++
	j.next++
	return nil
}

func (j *journal) send(ctx context.Context, producer int64, epoch int16, e Entry) (int64, error) {
	text, err := json.Marshal(e)
	if err != nil {
		return 0, fmt.Errorf("write journal: %w", err)
	}
	var b batchBuilder
	b.add(&kgo.Record{Value: text, Timestamp: time.Now()}, maxEntryBytes)
	raw, err := b.encode(producer, epoch, int64(j.sequence))
	if err != nil {
		return 0, err
	}
	bases, err := produce(ctx, j.cluster, j.topic, map[int32][]byte{0: raw})
	if errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.ProducerFenced) ||
		errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		return 0, fmt.Errorf("write journal: %w: %w", ErrTakenOver, err)
	}
	if err != nil {
		return 0, fmt.Errorf("write journal: %w", err)
	}
	return bases[0], nil
}

// takenOver reports whether another run has appended to the journal.
func (j *journal) takenOver(ctx context.Context) (bool, error) {
	ends, err := listOffsets(ctx, j.cluster, j.topic, kafkaadmin.LastStable)
	if err != nil {
		return false, err
	}
	return ends[0] != j.next, nil
}

// remove deletes the journal.
func (j *journal) remove(ctx context.Context) error {
	err := migrate.RetryUnknownTopic(ctx, func() error {
		deleted, err := j.cluster.Admin.DeleteTopic(ctx, j.topic.Name)
		return cmp.Or(err, deleted.Err)
	})
	if err != nil {
		return fmt.Errorf("delete topic %s: %w", j.topic.Name, err)
	}
	return nil
}
