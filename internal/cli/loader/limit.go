package loader

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/output"
)

const (
	// ordinaryRecordBytes of input are read without regard to the topic's limit. Every broker with default settings
	// also decompresses a batch of this size.
	ordinaryRecordBytes = 16 << 20
	// largestRecordBytes is the most that kgo sends in one request.
	largestRecordBytes = kafkaadmin.MaxFrameBytes
	// jsonExpansion is the most bytes that JSON takes for one byte of a record, as in \u0000.
	jsonExpansion = 6
	// slowLinkRate is the speed, in bytes per second, at which a large record must still arrive in time.
	slowLinkRate = 4 << 20
)

// checkSize bounds the input that is collected for one record, so that a missing quote cannot fill the memory. The
// producer checks the exact size of the finished record.
func (i *Input) checkSize(bytes int) error {
	if bytes <= ordinaryRecordBytes {
		return nil
	}

	limit := 0
	if i.topicLimit != nil {
		limit = i.topicLimit()
	}
	if i.Format == "json" || i.Format == "documents" || i.encoders.Value != nil {
		bytes /= jsonExpansion
	}
	if bytes <= limit {
		return nil
	}
	return fmt.Errorf("the record is longer than %s: split it, or raise the topic's max.message.bytes",
		output.Size(int64(limit)))
}

// sizeOptions raise kgo's limits to the topic's.
func (p *producer) sizeOptions() []kgo.Opt {
	limit := cmp.Or(p.limit, largestRecordBytes)
	return []kgo.Opt{
		kgo.ProducerBatchMaxBytes(int32(max(limit, 512))), // kgo allows no less.
		kgo.MaxBufferedBytes(max(limit, 2*ordinaryRecordBytes)),
		kgo.RequestTimeoutOverhead(time.Duration(10+p.limit/slowLinkRate) * time.Second),
	}
}

// mayBeTooLarge reports whether a record within the topic's limit can still be refused: for its framing, or by a limit
// of the broker.
func (p *producer) mayBeTooLarge(r *kgo.Record) bool {
	return messages.BatchBytes(r) > min(p.limit, ordinaryRecordBytes)
}

// makeRoom keeps batches of small records at an ordinary size on a topic that allows huge ones, so that only a large
// record makes a large request.
func (p *producer) makeRoom(ctx context.Context, size int) {
	if p.limit > ordinaryRecordBytes && int(p.client.BufferedProduceBytes())+size > ordinaryRecordBytes/2 {
		_ = p.client.Flush(ctx) // If ctx ends, run reports the cause.
	}
}

// findLimit returns the topic's max.message.bytes, and may create a missing topic to learn it. If the user may not read
// the setting, the broker has to judge each record.
func (p *producer) findLimit(ctx context.Context, mayCreate bool) int {
	if p.limit > 0 || !mayCreate {
		return cmp.Or(p.limit, ordinaryRecordBytes)
	}
	return cmp.Or(p.createTopic(ctx).limit(), largestRecordBytes)
}

// createTopic has the broker create the topic if it is missing, and returns its settings.
func (p *producer) createTopic(ctx context.Context) destination {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &p.topic}}
	request.AllowAutoTopicCreation = true
	_, _ = request.RequestWith(ctx, p.client) // Sending the record reports a failure.
	return readDestination(ctx, p.client, p.topic)
}
