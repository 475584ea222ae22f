package loader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/resume"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// endsTimeout is short, because without the end offsets --resume only has to search more of the topic.
const endsTimeout = 2 * time.Second

// readEnds returns the end offset of each partition, or nil if that fails.
func readEnds(ctx context.Context, client *kgo.Client, name string) map[int32]int64 {
	ctx, cancel := context.WithTimeout(ctx, endsTimeout)
	defer cancel()

	topic, err := kafkaadmin.DescribeTopic(ctx, client, name)
	if err != nil {
		return nil
	}
	ends, _ := topic.ListOffsets(ctx, client, topic.Partitions(), kafkaadmin.HighWatermark)
	return ends
}

// outcomeOf takes a failed record for refused only if its error rules out that the broker has stored it.
func outcomeOf(err error) resume.Outcome {
	if err == nil {
		return resume.Stored
	}

	refusals := []error{
		errNotSent, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.InvalidTopicException, kerr.MessageTooLarge,
		kerr.PolicyViolation, kerr.RecordListTooLarge, kerr.UnknownTopicOrPartition,
	}
	isRefusal := slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
	if isRefusal || kafkaadmin.IsDenied(err) || isBadPartition(err) {
		return resume.Refused
	}
	return resume.InDoubt
}

// settleStart finds out what became of the records whose outcome the failed run did not learn.
func (l *fileLoad) settleStart(ctx context.Context) error {
	// Compaction may have removed a stored record. Sending it again without its key's later records would undo those,
	// whereas sending all of them again gives each key its latest value.
	if len(l.start.Unknown) == 0 || l.producer.destination.isCompacted() {
		l.start.ResendUnknown()
		return nil
	}

	unknown := output.Count(len(l.start.Unknown), "record")
	l.status.Set("searching the topic for " + unknown)
	err := l.start.Settle(ctx, l.producer.client)
	switch {
	case err != nil && !l.Force:
		return fmt.Errorf("search for %s that may be stored: %w; --force sends them again, and may duplicate them",
			unknown, err)
	case err != nil:
		l.env.Warn(fmt.Sprintf("up to %s may be duplicated, because the search for them failed: %v", unknown, err))
		l.start.ResendUnknown()
	}
	return nil
}

// checkLength refuses an input that cannot be the one of the failed run.
func (l *fileLoad) checkLength(records int64) error {
	if records >= l.start.Prefix() {
		return nil
	}
	return fmt.Errorf("--resume leaves out the first %d records, but the input has only %d", l.start.Prefix(), records)
}

// withResumeAdvice adds the option that continues after a failure.
func (l *fileLoad) withResumeAdvice(failure error, reached resume.Point) error {
	if reached.Records == 0 {
		return failure
	}

	argument, err := reached.Save(l.env.Variable("TMPDIR"))
	if err != nil {
		return fmt.Errorf("%w\nThe list of stored records cannot be saved (%s). With the same input, --resume %d leaves "+
			"no gap, but may duplicate up to %s", failure, err.Error(), reached.Prefix(),
			output.Count(int(reached.Records-reached.Prefix())-len(reached.Missing), "record"))
	}

	l.result.Resume = argument
	return fmt.Errorf("%w\nTo continue without duplicates, give the same input from its start, with --resume %s",
		failure, shellword.Quote(argument))
}
