package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema"
)

// Notices explains the values that did not fit the table's columns. topic is nil if it is not known.
func (t *Table) Notices(topic *metadata.Topic) []notices.Notice {
	list := []notices.Notice{}
	if t.files == nil {
		return list
	}
	return append(list, t.explain(topic).Notices()...)
}

func (t *Table) explain(topic *metadata.Topic) *notices.Table {
	var accepted []string
	if topic != nil {
		accepted = topicconfig.SplitList(topic.Configs[topicconfig.AcceptedMisfits])
	}
	return tables.Explain(t.files, t.found.State, accepted)
}

// ColumnRules is what decides a record's columns besides its table.
type ColumnRules struct {
	Settings *topicconfig.Schema
	Schemas  schema.Source
	Limits   typedcolumns.Limits
}

// MaxMisfits bounds a list of misfits, which a broker holds in memory.
const MaxMisfits = 100_000

// MisfitQuery selects the misfits to list.
type MisfitQuery struct {
	Name    string   `json:"name"`              // of the table or its topic
	Reasons []string `json:"reasons,omitempty"` // none means all
	Limit   int      `json:"limit"`
}

// Validate checks the limit and the reasons.
func (q *MisfitQuery) Validate() error {
	if q.Limit < 1 || q.Limit > MaxMisfits {
		return fmt.Errorf("the limit must be from 1 to %d, not %d", MaxMisfits, q.Limit)
	}

	known := misfitReasons()
	for _, reason := range q.Reasons {
		if !slices.Contains(known, reason) {
			return fmt.Errorf("there is no reason %q: choose from %s", reason, strings.Join(known, ", "))
		}
	}
	return nil
}

func misfitReasons() (names []string) {
	for cause := range typedcolumns.Causes {
		reason, _ := notices.Explain(cause)
		names = append(names, reason)
	}
	for r := typedcolumns.NotJSON; r < typedcolumns.Reasons; r++ {
		reason, _, _ := notices.ExplainUnfilled(r)
		names = append(names, reason)
	}
	return slices.Compact(names)
}

func (q *MisfitQuery) wants(reason string) bool {
	return len(q.Reasons) == 0 || slices.Contains(q.Reasons, reason)
}

// Misfit is a value or a whole record that did not fit its table.
type Misfit struct {
	typedcolumns.Position
	Column  string `json:"column,omitempty"`
	Value   string `json:"value,omitempty"` // the beginning of its text, if it is plain JSON
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// Misfits is the result of a MisfitQuery.
type Misfits struct {
	Topic   string   `json:"topic"`
	Misfits []Misfit `json:"misfits"` // by partition and offset
	More    bool     `json:"more"`    // the limit has cut the list off
}

// Misfits lists what does not fit in a table's rows, and in the records that it has yet to get. It needs Redis.
func (s *Source) Misfits(ctx context.Context, q MisfitQuery) (*Misfits, error) {
	if err := q.Validate(); err != nil {
		return nil, err
	}
	t, err := s.findCurrent(ctx, q.Name)
	if err != nil {
		return nil, err
	}

	config := s.Columns.Settings.Effective(t.Topic, t.topic.Configs)
	set := t.found.State.ColumnsFor(s.Columns.Limits, typedcolumns.Format(config.ColumnFormat()),
		config.DeclaredColumns())
	if set == nil {
		return nil, fmt.Errorf("the table of %s has no typed columns: choose them with 'korvet topics alter --table'", t.Topic)
	}

	scan := newMisfitScan(s, t, set, q)
	scan.learnUncopied(ctx)
	for i := 0; i < len(t.Partitions) && err == nil; i++ {
		err = scan.partition(ctx, &t.Partitions[i])
	}
	more := errors.Is(err, errEnoughMisfits)
	if err != nil && !more {
		return nil, fmt.Errorf("read the records of %s: %w", t.Topic, err)
	}
	return &Misfits{Topic: t.Topic, Misfits: scan.found, More: more}, nil
}

// findCurrent finds the table that a topic has now. It prefers a topic's name to a table's.
func (s *Source) findCurrent(ctx context.Context, name string) (found *Table, _ error) {
	list, err := s.Find(ctx, name)
	if err != nil {
		return nil, err
	}

	for _, t := range list {
		current := t.State == StateLive && t.topic != nil
		if current && (found == nil || t.Topic == name) {
			found = t
		}
	}
	if found == nil {
		return nil, fmt.Errorf("the table of %s has the state %q: see 'korvet tables describe'", name, list[0].State)
	}
	return found, nil
}
