package inspect

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/health/freshness"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
)

// Description is a table with its snapshots and files.
type Description struct {
	*Table
	History  []Snapshot `json:"history"`
	Data     []File     `json:"data"`
	Columns  []Column   `json:"columns"`
	Backfill Backfill   `json:"backfill"`
	Unfilled []Unfilled `json:"unfilled"`
	Hints    []Hint     `json:"hints"`

	Notices    []notices.Notice  `json:"notices"`
	Clustering *Clustering       `json:"clustering,omitempty"`
	Rewrite    merge.Unrewritten `json:"rewrite,omitzero"`
}

// Snapshot is a commit to a table.
type Snapshot struct {
	ID        int64             `json:"id"`
	Parent    int64             `json:"parent,omitempty"`
	At        int64             `json:"at"` // ms
	Operation string            `json:"operation"`
	Current   bool              `json:"current"`
	Own       bool              `json:"own"` // committed by the storage worker
	Summary   map[string]string `json:"summary"`
}

// Describe returns the details of the tables with the given table name or topic name.
func (s *Source) Describe(ctx context.Context, name string) ([]Description, error) {
	list, err := s.findWithReasons(ctx, name)
	if err != nil {
		return nil, err
	}

	s.addStoredBytes(ctx, list)

	var all []Description
	for _, t := range list {
		all = append(all, t.describe())
	}
	return all, nil
}

func (t *Table) describe() Description {
	d := Description{Table: t, History: []Snapshot{}, Data: t.DataFiles(), Columns: t.Columns(),
		Backfill: t.Backfill(), Unfilled: t.Unfilled(t.topic), Hints: t.Hints(), Clustering: t.Clustering(),
		Notices: t.Notices(t.topic)}
	if t.files != nil {
		d.Rewrite = merge.UnrewrittenOf(t.files, t.found.State)
	}

	for _, s := range t.History() {
		d.History = append(d.History, Snapshot{ID: s.ID, Parent: s.Parent, At: s.AtMs,
			Operation: s.Operation, Current: s.Current, Own: s.Own, Summary: s.Summary})
	}
	return d
}

// findWithReasons is Find with the reasons why the tables are stale. If the store cannot be read, the error also says why the
// topic's copies fail.
func (s *Source) findWithReasons(ctx context.Context, name string) ([]*Table, error) {
	if s.StaleReason == nil {
		return s.Find(ctx, name)
	}
	reason, _ := s.StaleReason(ctx, name) // first, since a store that hangs uses up the time; errors recur below
	list, err := s.Find(ctx, name)
	if err != nil && reason != nil && reason.Cause == freshness.Failing {
		return nil, fmt.Errorf("%w\ntopic %s: %s", err, name, reason.Message)
	}
	for _, t := range list {
		if err == nil && t.State != StateDeleting && t.State != StateUnknown {
			t.Stale, err = s.StaleReason(ctx, t.Topic)
		}
	}
	return list, err
}
