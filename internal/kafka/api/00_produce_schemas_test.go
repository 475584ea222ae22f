package api

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// fakeValidator refuses the values that start with "bad", and gives each as its reason.
type fakeValidator struct{ err error }

func (v fakeValidator) Check(
	_ context.Context, _ string, _ topicconfig.Validation, _ topicconfig.Subjects, b *batch.Batch, _ time.Time,
) (indexes []int32, reasons []string, err error) {
	cursor, r := b.Cursor(), record.Record{}
	for i := int32(0); cursor.Next(&r); i++ {
		if strings.HasPrefix(string(r.Value), "bad") {
			indexes, reasons = append(indexes, i), append(reasons, string(r.Value))
		}
	}
	return indexes, reasons, v.err
}

func TestRecordsWithoutTheirSchemaAreRefusedWithTheirReasons(t *testing.T) {
	b := newBroker(t, nil)
	b.api.handlers.produce.validator = fakeValidator{}
	b.create("checked", 1, map[string]string{"schema.validation": "value", "storage.layout": "batch"})
	p := b.produce("checked", 8, compressed(batch.Zstd, strings.Repeat("x", 2*smallInflated), "bad a", "bad b"))
	if codeName(p.ErrorCode) != "INVALID_RECORD" || len(p.ErrorRecords) != 2 || p.ErrorRecords[1].RelativeOffset != 2 ||
		*p.ErrorRecords[1].ErrorMessage != "bad b" || !strings.HasSuffix(*p.ErrorMessage, "the first is 1: bad a") {
		t.Errorf("%+v", p)
	}
	if len(b.logs.appends) > 0 || b.api.handlers.produce.inflated.used != 0 {
		t.Errorf("%d appends, %d bytes still held", len(b.logs.appends), b.api.handlers.produce.inflated.used)
	}
	if p := b.produce("t", 8, valuesOf("bad")); p.ErrorCode != 0 {
		t.Errorf("a topic without validation: %+v", p)
	}
}

func TestAnUnreadableRegistryFailsABatchInItsTurn(t *testing.T) {
	b := newBroker(t, nil)
	b.api.handlers.produce.validator = fakeValidator{metadata.ErrUnavailable}
	b.create("checked", 1, map[string]string{"schema.validation": "value"})
	p := b.produce("checked", 8, valuesOf("good"))
	if codeName(p.ErrorCode) != "REQUEST_TIMED_OUT" || !errors.Is(b.logs.appends[0].Refusal, metadata.ErrUnavailable) {
		t.Errorf("%+v", p)
	}
}
