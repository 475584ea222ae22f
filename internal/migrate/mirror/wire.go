package mirror

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// clusters holds the source and the target, by side. Its methods make the requests of a move, and keep no state.
// Those about partitions skip the ones that have failed, and record each error as its partition's failure.
type clusters [2]*migrate.Cluster

// exchange reaches the partitions' leaders on one side.
func (cs clusters) exchange(s side) kafkaadmin.Exchange[*partition] {
	return kafkaadmin.Exchange[*partition]{
		Client:  cs[s].Client,
		Address: func(p *partition) kafkaadmin.Address { return p.address(s) },
		Fail:    func(p *partition, err error) { p.fail(s, err) },
	}
}

func (p *partition) address(s side) kafkaadmin.Address {
	a := kafkaadmin.Address{
		Topic: p.topic.name, TopicID: p.topic.ids[s], Partition: p.index, Leader: p.leaders[s], LeaderEpoch: -1,
	}
	if s == source {
		a.LeaderEpoch = p.epoch
	}
	return a
}

// codeError returns the error for a code and the broker's message, which may be nil.
func codeError(code int16, message *string) error {
	return explained(kerr.ErrorForCode(code), pointer.OrZero(message))
}

func explained(code error, message string) error {
	if code == nil || message == "" {
		return code
	}
	return explainedError{code, message}
}

// explainedError is an error code with the broker's message.
type explainedError struct {
	code    error
	message string
}

func (e explainedError) Error() string { return e.message }
func (e explainedError) Unwrap() error { return e.code }

// list passes one offset of each partition to set. The partitions of a topic must be adjacent.
func (cs clusters) list(
	ctx context.Context, s side, parts []*partition, at kafkaadmin.LogOffset, set func(*partition, int64),
) {
	take := func(p *partition, resp *kmsg.ListOffsetsResponseTopicPartition) error {
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
		set(p, resp.Offset)
		return nil
	}
	cs.exchange(s).ListOffsets(ctx, working(parts), at, take)
}

// reading describes a fetch of committed records. Its functions may be called concurrently for different partitions.
type reading struct {
	kafkaadmin.FetchOptions // from migrate.FetchOptions

	offset func(*partition) int64
	take   func(*partition, *kmsg.FetchResponseTopicPartition) error
}

// fetch reads partitions. A leader serves them in the given order until the response is full.
func (cs clusters) fetch(ctx context.Context, s side, parts []*partition, r reading) {
	take := func(p *partition, resp *kmsg.FetchResponseTopicPartition) error {
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
		if err := r.take(p, resp); err != nil {
			return fmt.Errorf("offset %d: %w", r.offset(p), err)
		}
		return nil
	}
	cs.exchange(s).Fetch(ctx, working(parts), r.FetchOptions, r.offset, take)
}

// chunk is the records of a range of offsets, as the target takes them.
type chunk struct {
	mirrorwire.Range
	batches []byte
	records int64
	// completeAt is a time at which the source had no later record, or zero.
	completeAt time.Time
}

// produce appends one chunk to each partition, and reports each success.
func (cs clusters) produce(
	ctx context.Context, parts []*partition, chunks map[*partition]chunk, appended func(*partition, chunk),
) {
	fill := func(p *partition, req *kmsg.ProduceRequestTopicPartition) {
		req.Records = chunks[p].batches
		req.UnknownTags.Set(mirrorwire.Tag, chunks[p].Encode())
	}
	take := func(p *partition, resp *kmsg.ProduceResponseTopicPartition) error {
		if err := codeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
			return err
		}
		appended(p, chunks[p])
		return nil
	}
	cs.exchange(target).Produce(ctx, working(parts), fill, take)
}
