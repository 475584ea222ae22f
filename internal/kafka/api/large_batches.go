package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// withinLimits calls admit with the base limits, and if a batch exceeds those, again with the limits of its topic. The
// ordinary batches of a topic that allows large ones thus reserve no more memory than any others.
func (bc *batchChecker) withinLimits(
	ctx context.Context, v *topicView, sentBytes int, admit func(batch.Limits) (*batch.Batch, error),
) (*batch.Batch, error) {
	b, err := admit(bc.limits.Base)
	if !errors.Is(err, batch.ErrTooLarge) {
		return b, err
	}

	limits, remedy := bc.limits.ForBatch(ctx, &v.Effective, sentBytes)
	if limits != bc.limits.Base {
		b, err = admit(limits)
	}

	switch {
	case err == nil:
		v.largeBatch.note(b.UncompressedLen, bc.now())
		return b, nil
	case errors.Is(err, batch.ErrTooManyRecords):
		remedy = "raise korvet.broker.max-batch-records"
	case !errors.Is(err, batch.ErrTooLarge):
		return nil, err
	case int(v.MaxDecompressedMessageBytes) < limits.MaxDecompressed && !v.Mirror:
		remedy = "raise max.decompressed.message.bytes"
	}

	// Most clients show only the error code, which points at max.message.bytes.
	err = fmt.Errorf("%w: %s", err, remedy)
	bc.log.Warn("refused a large batch", "topic", v.Name, "error", err)
	return nil, err
}

// largestRequest implements API.LargestRequest.
func (bc *batchChecker) largestRequest() int {
	var largest int32
	for _, t := range bc.topics.All() {
		largest = max(largest, t.Config.MaxMessageBytes)
	}
	return bc.limits.ForRequest(int(largest))
}

// warnOfMessageSize returns the message for settings whose max.message.bytes cannot work, or nil. Kafka accepts any
// value, and applications set the highest to mean no limit, so the message comes without an error code.
func (bc *batchChecker) warnOfMessageSize(c *call, name string, settings topicconfig.Effective) *string {
	warning := bc.limits.Warning(c.ctx, &settings)
	if warning == "" {
		return nil
	}

	c.log().Warn(warning, "resource", name)
	return &warning
}

// warnOfChangedMessageSize is warnOfMessageSize for a valid change of a topic or a broker, which need not be stored.
func (h *configHandler) warnOfChangedMessageSize(c *call, change *configChange) *string {
	sizeSettings := []string{"max.message.bytes", "message.max.bytes", "max.decompressed.message.bytes", "storage.layout"}
	if !slices.ContainsFunc(change.settings, func(s settingChange) bool { return slices.Contains(sizeSettings, s.name) }) {
		return nil
	}

	if change.kind != kmsg.ConfigResourceTypeTopic {
		given := map[string]string{}
		for _, s := range change.settings {
			if s.op == kmsg.IncrementalAlterConfigOpSet {
				given[s.name] = *s.value
			}
		}
		return h.batches.warnOfMessageSize(c, change.name, h.schema.Effective("", h.topicDefaults(given)))
	}

	t, err := h.topics.Topic(c.ctx, change.name)
	if err != nil {
		return nil
	}
	configs, _ := h.changedConfigs(c, t, change) // It was validated, and applying it again gives the same result.
	return h.batches.warnOfMessageSize(c, t.Name, h.schema.Effective(t.Name, configs))
}

// recentSizeLasts is how long after a large batch a topic is expected to have more.
const recentSizeLasts = time.Minute

// recentSize remembers the size of a topic's latest large batch. It is safe for concurrent use.
type recentSize struct {
	bytes   atomic.Int64
	untilMs atomic.Int64
}

func (r *recentSize) note(bytes int, now time.Time) {
	r.bytes.Store(int64(bytes))
	r.untilMs.Store(now.Add(recentSizeLasts).UnixMilli())
}

// get returns 0 if the topic has had no large batch lately.
func (r *recentSize) get(now time.Time) int {
	if now.UnixMilli() >= r.untilMs.Load() {
		return 0
	}
	return int(r.bytes.Load())
}
