package api

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// Validator checks records against the schema registry. It is safe for concurrent use.
type Validator interface {
	// Check returns the ascending indexes of the records to refuse, and a reason for each. It knows every schema that
	// was registered before the batch arrived, and keeps no reference to the batch. An error is retriable.
	Check(
		ctx context.Context, topic string, mode topicconfig.Validation, named topicconfig.Subjects, b *batch.Batch,
		arrived time.Time,
	) (indexes []int32, reasons []string, err error)
}

// schemaError refuses records that each have their own reason.
type schemaError struct {
	batch.RecordError
	reasons []string
}

func (e *schemaError) Unwrap() error { return &e.RecordError }

// checkSchemas applies schema.validation. If the registry cannot be read, the partition refuses the batch instead, so
// that the producer's later batches cannot overtake its retry.
func (p *produceCall) checkSchemas(part *producePartition, b *batch.Batch) error {
	if part.view.Validation == topicconfig.ValidateNone || part.view.Mirror {
		return nil
	}
	topic := part.view
	indexes, reasons, err := p.handler.validator.Check(
		p.call.ctx, topic.Name, topic.Validation, topic.Subjects(), b, p.began,
	)
	part.schemaErr = err
	if len(indexes) == 0 {
		return nil
	}
	return &schemaError{batch.RecordError{Kind: batch.ErrInvalidRecord, Indexes: indexes, Reason: reasons[0]}, reasons}
}
