package api

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// DeleteRecords (key 21), versions 0 to 2 (KIP-107). The log start moves exactly to the requested offset. The request's
// timeout is ignored: it bounds the wait for follower brokers, and there are none.

// toHighWatermark is the offset that stands for the high watermark.
const toHighWatermark = -1

func (h *logHandler) deleteRecords(c *call, req *kmsg.DeleteRecordsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteRecordsResponse()
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, len(req.Topics))
	var work []func()
	for i := range req.Topics {
		t, out := &req.Topics[i], &resp.Topics[i]
		out.Topic = t.Topic
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		view, err := h.lookup.viewByName(c, t.Topic)
		if err == nil {
			err = checkRecordDeletion(c, view)
		}
		for j := range t.Partitions {
			in, to := &t.Partitions[j], &out.Partitions[j]
			work = append(work, func() { *to = h.deleteBefore(c, view, in.Partition, in.Offset, err) })
		}
	}
	inParallel(work)
	return resp
}

// checkRecordDeletion applies a topic's settings to a request that deletes its records.
func checkRecordDeletion(c *call, v *topicView) error {
	switch {
	case topicconfig.Protected(v.Configs) && !topicconfig.FollowsSource(v.Configs):
		c.log().Warn("refused to delete records", "topic", v.Name, "error", topicconfig.ErrProtected)
		return refuse(kerr.PolicyViolation, "%v", topicconfig.ErrProtected)
	case v.Compact && !v.Delete && !v.Mirror: // A mirror's source may start above 0.
		return refuse(kerr.PolicyViolation, "topic %q is compacted only", v.Name)
	}
	return c.checkWriter(v.Topic)
}

func (h *logHandler) deleteBefore(
	c *call, view *topicView, index int32, offset int64, err error,
) kmsg.DeleteRecordsResponseTopicPartition {
	out := kmsg.NewDeleteRecordsResponseTopicPartition()
	out.Partition, out.LowWatermark = index, -1
	switch {
	case err != nil:
	case !view.has(index):
		err = fmt.Errorf("partition %d of %d: %w", index, view.Partitions, partition.ErrUnknownPartition)
	case offset < toHighWatermark:
		err = fmt.Errorf("offset %d: %w", offset, partition.ErrOffsetOutOfRange)
	default:
		out.LowWatermark, err = h.logs.DeleteBefore(c.ctx, view.ref(index), offset)
	}
	if err != nil {
		h.failures.failed(c, "delete_records", err)
		out.LowWatermark, out.ErrorCode = -1, errorCode(err)
	}
	return out
}
