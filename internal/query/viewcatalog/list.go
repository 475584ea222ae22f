package viewcatalog

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/metadata/views"
)

// Description is a view as the API shows it.
type Description struct {
	Name        string        `json:"name"`
	Dialect     views.Dialect `json:"dialect" doc:"duckdb or postgresql."`
	Query       string        `json:"query"`
	ColumnNames []string      `json:"column_names,omitempty" doc:"Replace the names of the query's first columns."`
	Uses        []string      `json:"uses" doc:"The live tables and the views that the query names."`
	Comment     string        `json:"comment,omitempty"`
	Owner       string        `json:"owner" doc:"Has made the last change. A materialized view runs with this user's rights."`

	Materialized *State `json:"materialized,omitempty" doc:"Absent for a plain view."`
}

// State is that of a materialized view.
type State struct {
	RefreshMs int64          `json:"refresh_ms"`
	Key       []string       `json:"key" doc:"Empty if the whole row is the key."`
	Gauges    []string       `json:"gauges"`
	Columns   []views.Column `json:"columns" doc:"Empty until the first refresh."`

	Broker       *int32    `json:"broker" doc:"Has reported last. Null if none has."`
	AgeMs        *int64    `json:"age_ms" doc:"Since the view was last known to equal its query. Null if it never was."`
	IsOverdue    bool      `json:"overdue"`
	RefreshedAt  time.Time `json:"refreshed_at,omitzero" doc:"When its query last ran."`
	TookMs       int64     `json:"took_ms"`
	Rows         int64     `json:"rows"`
	Method       string    `json:"method" doc:"What a refresh computes, and why."`
	FinalPeriods int64     `json:"final_periods" doc:"Are no longer computed, because some of their source rows have expired."`
	LateRecords  int64     `json:"late_records" doc:"Have come for final periods, and are not in the view."`
	Error        string    `json:"error,omitempty" doc:"Why the last refresh has failed."`
}

// List returns the views that the security.Caller in ctx may describe, sorted by their names.
func (c *Catalog) List(ctx context.Context) ([]Description, error) {
	set, err := c.Views(ctx, Draft{})
	if err != nil || len(set) == 0 {
		return []Description{}, err
	}
	r, err := c.Read(ctx, set, ToDescribe)
	if err != nil {
		return nil, err
	}
	reports, err := c.settings.Store.Reports(ctx)
	if err != nil {
		return nil, unavailable(err)
	}

	list := []Description{}
	for _, name := range set.Names() {
		if !r.access.AllowsTopic(name) {
			continue
		}

		v := set[name]
		d := Description{
			Name: name, Dialect: v.Dialect, Query: v.Query, ColumnNames: v.ColumnNames, Uses: append([]string{}, v.Uses...),
			Comment: v.Comment, Owner: string(v.Owner.Name),
		}
		if v.IsMaterialized() {
			d.Materialized = r.stateOf(v, reports)
		}
		list = append(list, d)
	}
	return list, nil
}

func (r *Reader) stateOf(v *views.View, reports views.Reports) *State {
	m := v.Materialization
	status, isReported := reports.Statuses[v.Name]
	now := r.catalog.now()
	state := &State{
		RefreshMs: m.RefreshMs, Key: append([]string{}, m.KeyColumns()...), Gauges: append([]string{}, m.Gauges...), Columns: []views.Column{},
		IsOverdue: status.IsOverdue(m, now), RefreshedAt: status.RefreshedAt, TookMs: status.TookMs, Rows: status.Rows, Method: status.Method,
		FinalPeriods: status.FinalPeriods, LateRecords: status.LateRecords, Error: r.errorOf(v, status),
	}

	if m.Result != nil {
		state.Columns = m.Result.Columns
	}
	if isReported {
		state.Broker = &status.Broker
	}
	if !status.CurrentAt.IsZero() {
		state.AgeMs = new(max(now.Sub(status.CurrentAt).Milliseconds(), 0))
	}
	return state
}
