package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// Status is the progress of a migration.
type Status struct {
	Source  string        `json:"source"`
	Target  string        `json:"target"`
	Runs    int           `json:"runs"`
	LastRun time.Time     `json:"last_run"`
	Rounds  int64         `json:"rounds"`
	Cutover *time.Time    `json:"cutover"` // nil: not yet
	Groups  []string      `json:"groups"`  // whose offsets were translated
	Copied  []SourceState `json:"partitions"`
	Ends    []int64       `json:"target_ends"`
}

// SourceState is the progress of one source partition.
type SourceState struct {
	Partition int32 `json:"partition"`
	From      int64 `json:"from"`   // where the copy began
	Copied    int64 `json:"copied"` // everything below is in the target, or journaled for it
	End       int64 `json:"end"`
	Behind    int64 `json:"behind"` // after a cutover: written too late, so not in the target
}

// snapshot is a read-only view of a migration.
type snapshot struct {
	source, target *topic
	journal        *topic
	state          *state
	ends           []int64 // of the target
}

// ErrNoMigration means that a target has no journal.
var ErrNoMigration = errors.New("there is no such migration")

// readSnapshot reads a journal and calls each for the batches that are in the target. It changes nothing, so it may run
// while another process copies.
func readSnapshot(
	ctx context.Context, from, to *migrate.Cluster, target string, each func(intent) error,
) (*snapshot, error) {
	j, err := openJournal(ctx, to, target)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, fmt.Errorf("migration to %s: %w", target, ErrNoMigration)
	}
	if err != nil {
		return nil, err
	}
	s := &snapshot{journal: j.topic, state: newState(each)}
	if err := j.read(ctx, s.state.apply); err != nil {
		return nil, err
	}
	if s.state.begin == nil || s.state.targetID == "" {
		return nil, fmt.Errorf("migration to %s: %w: it has not begun", target, ErrNoMigration)
	}
	s.source, err = lookUpKnown(ctx, from, s.state.begin.Source)
	if err != nil {
		return nil, err
	}
	s.target, err = lookUpKnown(ctx, to, target)
	if err != nil {
		return nil, err
	}
	if s.source.IDText() != s.state.begin.SourceID || s.target.IDText() != s.state.targetID {
		return nil, fmt.Errorf("migration to %s: a topic was deleted and created again", target)
	}
	s.ends, err = listOffsets(ctx, to, s.target, kafkaadmin.LastStable)
	return s, err
}

// ReadStatus returns the progress of the migration to a target.
func ReadStatus(ctx context.Context, from, to *migrate.Cluster, target string) (*Status, error) {
	s, err := readSnapshot(ctx, from, to, target, func(intent) error { return nil })
	if err != nil {
		return nil, err
	}
	ends, err := listOffsets(ctx, from, s.source, kafkaadmin.LastStable)
	if err != nil {
		return nil, err
	}
	b := s.state.begin
	status := &Status{
		Source: b.Source, Target: target, Runs: s.state.runs, LastRun: s.state.lastRun.At, Rounds: s.state.rounds,
		Groups: append([]string{}, s.state.groups...), Ends: s.ends,
	}
	if s.state.cutover != nil {
		status.Cutover = &s.state.cutover.At
	}
	for p, at := range s.state.pos {
		status.Copied = append(status.Copied, SourceState{
			Partition: int32(p), From: b.Starts[p], Copied: at, End: ends[p], Behind: max(0, ends[p]-at),
		})
	}
	return status, nil
}

// Verify compares the target with the source. It changes nothing, so it may run while another process copies, and after
// the cutover for as long as the source exists.
func Verify(ctx context.Context, from, to *migrate.Cluster, target string) ([]Checked, error) {
	s, err := readSnapshot(ctx, from, to, target, func(intent) error { return nil })
	if err != nil {
		return nil, err
	}
	v, err := newVerifier(ctx, from, to, s.source, s.target, s.journal)
	if err != nil {
		return nil, err
	}
	if err := v.advance(ctx); err != nil {
		return nil, err
	}
	ends, err := listOffsets(ctx, to, s.target, kafkaadmin.LastStable)
	if err != nil {
		return nil, err
	}
	for t, end := range ends {
		for _, one := range v.state.resolver.candidates[int32(t)] {
			if one.part.Base+one.part.Count == end {
				if err := v.check(ctx, one); err != nil {
					return nil, err
				}
				break
			}
		}
	}
	return v.result()
}
