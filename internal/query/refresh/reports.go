package refresh

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security"
)

// exchangeReports reads all brokers' reports, and stores this broker's.
func (r *Refresher) exchangeReports(ctx context.Context) error {
	all, err := r.Store.Reports(ctx)
	if err != nil {
		return err
	}

	own := views.Reports{Statuses: map[string]views.Status{}, Excused: map[int32]string{}}
	self := r.Cluster.Self()
	excuse := ""
	if r.RefuseSQL(security.Caller{Address: netip.IPv6Loopback()}) != nil {
		excuse = self.BootID.String()
	}
	if all.Excused[self.ID] != excuse {
		own.Excused[self.ID] = excuse
	}
	for name, t := range r.tasks {
		if status := t.currentStatus(); !status.Equal(all.Statuses[name]) {
			own.Statuses[name] = status
		}
	}

	maps.Copy(all.Statuses, own.Statuses)
	maps.Copy(all.Excused, own.Excused)
	r.reports.Store(&all)
	if err := r.Store.Report(ctx, own); err != nil {
		return err
	}
	return r.forgetDropped(ctx, slices.Collect(maps.Keys(all.Statuses)))
}

// forgetDropped deletes the statuses of those of some views that are no longer materialized ones.
func (r *Refresher) forgetDropped(ctx context.Context, names []string) error {
	droppedFrom := func(set views.Set) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return set[name] != nil && set[name].IsMaterialized() })
	}
	if len(droppedFrom(r.Store.Last())) == 0 {
		return nil
	}

	set, err := r.Store.Current(ctx) // The cached set may lack a new view.
	if err != nil {
		return err
	}
	return r.Store.ForgetStatuses(ctx, droppedFrom(set)...)
}

func (t *task) currentStatus() views.Status {
	t.guard.Lock()
	defer t.guard.Unlock()
	return t.status
}

func (t *task) updateStatus(update func(*views.Status)) {
	t.guard.Lock()
	defer t.guard.Unlock()
	update(&t.status)
}

// report stores the task's status now.
func (t *task) report(ctx context.Context) error {
	return t.Store.Report(ctx, views.Reports{Statuses: map[string]views.Status{t.name: t.currentStatus()}})
}

// Health implements metrics.ViewSource, with the reports of the last few seconds.
func (r *Refresher) Health() (all []metrics.ViewHealth) {
	set := r.Store.Last()
	statuses := r.reports.Load().Statuses
	now := r.now()
	for _, name := range materializedIn(set) {
		status := statuses[name]
		h := metrics.ViewHealth{
			View: name, IsOverdue: status.IsOverdue(set[name].Materialization, now), IsFailing: status.Error != "", Rows: status.Rows,
		}
		if !status.CurrentAt.IsZero() {
			h.Age = max(now.Sub(status.CurrentAt), 0)
			h.HasAge = true
		}
		all = append(all, h)
	}
	return all
}
