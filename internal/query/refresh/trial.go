package refresh

import (
	"context"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// Try implements viewcatalog.Refresher.
func (r *Refresher) Try(ctx context.Context, set views.Set, v *views.View) error {
	j, ctx, err := r.newJob(ctx, set, v, viewcatalog.ToDescribe)
	if err != nil {
		return err
	}
	j.plan, err = j.makePlan(ctx, nil)
	if err != nil {
		return err
	}
	ctx, err = j.pinPredecessor(ctx)
	if err == nil {
		err = j.checkFinalSources()
	}
	if err != nil {
		return err
	}

	sql, definitions := j.comparison(scope{isEverything: true}, noOrigins)
	summary := j.query("SELECT count(#1), sum(strlen(#2)), sum(strlen(#3)) FROM ("+sql+")", definitions)
	if err := j.eachRow(ctx, summary, func([][]byte) error { return nil }); err != nil {
		return err
	}
	_, err = j.readGauges(ctx, sqltext.Identifier(viewQuery), j.views)
	return err
}

// pinPredecessor reads the table that the view has had so far, under whichever name. That may have final periods.
func (j *job) pinPredecessor(ctx context.Context) (_ context.Context, err error) {
	for name, stored := range j.Store.Last() {
		m := stored.Materialization
		if m == nil || m.ID != j.view.Materialization.ID || m.Result == nil || m.Result.Period == "" || j.topicNamed(name) == nil {
			continue
		}

		j.view = j.view.Clone()
		j.view.Materialization.Result = m.Result
		j.isRenamed = name != j.view.Name
		j.own, ctx, err = j.pin(ctx, name)
	}
	return ctx, err
}
