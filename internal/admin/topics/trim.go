package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// ErrCompacted is the error of Trim for a topic that is only compacted.
var ErrCompacted = errors.New("it is compacted (cleanup.policy=compact), its records stay until newer ones of the " +
	"same key replace them; with compact,delete it can be trimmed")

// TrimRule says where the log starts after a trim.
type TrimRule int

const (
	ByCount  TrimRule = iota // Keep records before the end
	ByTime                   // at the first record at or after the time Before
	ByOffset                 // at the offset Before
)

// TrimOptions select partitions and their new log start.
type TrimOptions struct {
	kafkaadmin.Selection
	Rule   TrimRule
	Keep   int64
	Before int64 // a time in Unix milliseconds, or an offset
	DryRun bool
}

// TrimResult is what was removed, or would be.
type TrimResult struct {
	Topic      string             `json:"topic"`
	DryRun     bool               `json:"dry_run"`
	Time       *int64             `json:"time,omitempty" doc:"Of a trim by time, in Unix milliseconds."`
	Partitions []TrimmedPartition `json:"partitions"`
	Warning    string             `json:"warning,omitempty"`

	TableHistory *HistoryLoss `json:"table_history,omitempty" doc:"The rows below the log start that are deleted."`
}

// TrimmedPartition is how one partition's log start moves. Removed counts offsets, of which some may have had no
// record.
type TrimmedPartition struct {
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	Removed   int64  `json:"removed"`
	LogEnd    int64  `json:"log_end_offset"`
	Error     string `json:"error,omitempty"`
}

// deletes reports whether DeleteRecords is sent to a partition. That also removes its table's history, so it is sent
// to an empty log only if nothing is to be kept.
func (o TrimOptions) deletes(p TrimmedPartition) bool {
	keepsNothing := o.Rule == ByCount && o.Keep == 0
	return p.To > p.From || keepsNothing && p.To > 0
}

// addHistory says what becomes of the history of the topic's table.
func (r *TrimResult) addHistory(o TrimOptions, loss *HistoryLoss) {
	if loss == nil {
		return
	}
	spared := slices.ContainsFunc(r.Partitions, func(p TrimmedPartition) bool { return p.From > 0 && !o.deletes(p) })
	if slices.ContainsFunc(r.Partitions, o.deletes) {
		loss.Partly = spared || len(o.Partitions) > 0
		r.TableHistory = loss
	}
	if spared {
		r.Warning = cmp.Or(r.Warning, "partitions whose log start does not move keep their history in the table: "+
			"use an engine's DELETE, or lower "+topicconfig.TableRetention)
	}
}

// Trim removes the oldest records of a topic.
func Trim(ctx context.Context, client *kgo.Client, o TrimOptions) (*TrimResult, error) {
	admin := kadm.NewClient(client)
	plan, err := planTrim(ctx, admin, o)
	if err != nil {
		return nil, err
	}
	result := &TrimResult{Topic: o.Topic, DryRun: o.DryRun, Partitions: plan}
	if o.Rule == ByTime {
		result.Time = &o.Before
	}
	if o.Rule == ByCount && o.Keep > 0 {
		result.Warning, err = keepRecords(ctx, client, o, plan)
		if err != nil {
			return nil, err
		}
	}
	result.addHistory(o, HistoryLostByDelete(ctx, client, []string{o.Topic})[o.Topic])
	if !o.DryRun {
		err = deleteRecords(ctx, admin, o, plan)
	}
	return result, err
}

// keepRecords lowers the planned log starts until o.Keep records follow each, because transaction markers, aborted
// records and compaction use up offsets. If the records cannot be counted, it leaves the plan and returns a warning.
func keepRecords(ctx context.Context, client *kgo.Client, o TrimOptions, plan []TrimmedPartition) (string, error) {
	q := messages.Query{Topic: o.Topic}
	for _, p := range plan {
		if p.Removed > 0 {
			q.Partitions = append(q.Partitions, p.Partition)
		}
	}
	if len(q.Partitions) == 0 {
		return "", nil
	}
	counting := ctx
	if deadline, ok := ctx.Deadline(); ok { // leave time for the deletion
		var cancel context.CancelFunc
		counting, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	last, err := messages.FindLast(counting, client, q, o.Keep)
	const fallback = "offsets are counted instead of records, so a transactional or compacted topic keeps fewer: "
	switch {
	case kafkaadmin.IsDenied(err):
		return fallback + "counting records needs READ on the topic", nil
	case errors.Is(err, context.DeadlineExceeded) && !last.Gaps:
		return fallback + "counting records needs a longer timeout", nil
	case err != nil:
		return "", fmt.Errorf("count the records to keep: %w", err)
	}
	for i := range plan {
		if p := &plan[i]; p.Removed > 0 {
			p.To = max(p.From, min(p.To, last.Starts[p.Partition]))
			p.Removed = p.To - p.From
		}
	}
	return "", nil
}

// planTrim computes the new log start of each partition without changing anything. It counts o.Keep in offsets.
func planTrim(ctx context.Context, client *kadm.Client, o TrimOptions) ([]TrimmedPartition, error) {
	topic := o.Topic
	partitions, err := kafkaadmin.ResolvePartitions(ctx, client, []kafkaadmin.Selection{o.Selection})
	if err != nil {
		return nil, err
	}
	if err := checkTrimmable(ctx, client, topic); err != nil {
		return nil, err
	}
	l, err := o.listOffsets(ctx, client)
	if err != nil {
		return nil, err
	}
	var plan []TrimmedPartition
	for _, p := range slices.Sorted(maps.Keys(partitions[topic])) {
		start, _ := l.Starts.Lookup(topic, p)
		end, _ := l.Ends.Lookup(topic, p)
		first, _ := l.At.Lookup(topic, p)
		if err := cmp.Or(start.Err, end.Err, first.Err); err != nil {
			return nil, kafkaadmin.TopicError(fmt.Sprintf("list offsets of partition %d of", p), topic, err, "")
		}

		var to int64
		switch o.Rule {
		case ByCount:
			to = end.Offset - o.Keep
		case ByTime:
			to = min(first.Offset, end.Offset)
		case ByOffset:
			to = o.Before
		}
		if to > end.Offset {
			return nil, fmt.Errorf("trim topic %s: offset %d is past the end of partition %d, which is %d",
				topic, to, p, end.Offset)
		}

		to = max(to, start.Offset)
		plan = append(plan, TrimmedPartition{Partition: p, From: start.Offset, To: to, Removed: to - start.Offset,
			LogEnd: end.Offset})
	}
	return plan, nil
}

func (o TrimOptions) listOffsets(ctx context.Context, client *kadm.Client) (kafkaadmin.Offsets, error) {
	if o.Rule == ByTime {
		return kafkaadmin.ListOffsetsAt(ctx, client, o.Before, o.Topic)
	}
	return kafkaadmin.ListOffsets(ctx, client, o.Topic)
}

// checkTrimmable refuses what DeleteRecords would refuse, so that a dry run reports it too. If the user
// may not read the topic's settings, that is left to the broker.
func checkTrimmable(ctx context.Context, client *kadm.Client, topic string) error {
	configs, err := visibleConfigs(ctx, client, []string{topic})
	if err != nil {
		return fmt.Errorf("describe settings: %w", err)
	}

	values := valuesOf(configs, topic)
	switch {
	case topicconfig.Protected(values):
		return kafkaadmin.TopicError("trim", topic, kerr.PolicyViolation, topicconfig.ErrProtected.Error())
	case values["cleanup.policy"] == "compact":
		return fmt.Errorf("trim topic %s: %w", topic, ErrCompacted)
	}
	return nil
}

// deleteRecords executes a plan and records each partition's outcome in it.
func deleteRecords(ctx context.Context, client *kadm.Client, o TrimOptions, plan []TrimmedPartition) error {
	topic := o.Topic
	offsets := kadm.Offsets{}
	for _, p := range plan {
		if o.deletes(p) {
			offsets.AddOffset(topic, p.Partition, p.To, -1)
		}
	}
	responses, err := client.DeleteRecords(ctx, offsets)
	var some *kadm.ShardErrors
	if err != nil && !errors.As(err, &some) {
		return fmt.Errorf("trim topic %s: %w", topic, err)
	}
	var problems []error
	for i := range plan {
		p := &plan[i]
		if _, asked := offsets.Lookup(topic, p.Partition); !asked {
			continue
		}
		r, answered := responses.Lookup(topic, p.Partition)
		refusal := r.Err
		if !answered {
			refusal = fmt.Errorf("outcome unknown: %w", cmp.Or(err, errors.New("missing from the response")))
		}
		if refusal != nil {
			p.To, p.Removed = p.From, 0
			p.Error = refusal.Error()
			problems = append(problems,
				kafkaadmin.TopicError(fmt.Sprintf("trim partition %d of", p.Partition), topic, refusal, ""))
			continue
		}
		p.To = r.LowWatermark
		p.Removed = max(0, p.To-p.From)
	}
	return errors.Join(problems...)
}
