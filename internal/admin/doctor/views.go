package doctor

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata/views"
)

// maxViewFindings bounds the findings about views: one failing source can stop thousands.
const maxViewFindings = 10

// materializedViews reports those that fail or are overdue. It needs no running broker. Other checks report a Redis that cannot
// be read.
func (d diagnosis) materializedViews(ctx context.Context, client rueidis.Client) []Finding {
	store := views.NewStore(client, views.Options{Namespace: d.Namespace, Timeout: d.timeout, Log: slog.New(slog.DiscardHandler)})
	set, err := store.Current(ctx)
	if err != nil {
		return nil
	}

	names := slices.DeleteFunc(set.Names(), func(name string) bool { return !set[name].IsMaterialized() || d.hides(name) })
	if len(names) == 0 {
		return nil
	}

	check := Check{Area: "views"}
	reports, err := store.Reports(ctx)
	if err != nil {
		return []Finding{check.Warn("cannot check whether materialized views are current: "+err.Error(), RedisFix)}
	}

	var findings []Finding
	for _, name := range names {
		findings = append(findings, judgeView(set[name], reports.Statuses[name], time.Now())...)
	}

	switch more := len(findings) - maxViewFindings; {
	case len(findings) == 0:
		return []Finding{check.Pass("every materialized view is current")}
	case more > 0:
		rest := check.Warn(fmt.Sprintf("%d more materialized views fail or are overdue", more), showViews+" lists them")
		return append(findings[:maxViewFindings], rest)
	}
	return findings
}

const showViews = `korvet sql "SHOW VIEWS"`

// judgeView leaves out the view's error, which can quote values of its sources.
func judgeView(v *views.View, status views.Status, now time.Time) []Finding {
	age := "its age is unknown"
	if !status.CurrentAt.IsZero() {
		age = fmt.Sprintf("its rows are %v old", max(now.Sub(status.CurrentAt), 0).Round(time.Second))
	}

	check := Check{Area: "views", Subject: v.Name}
	switch {
	case status.Error != "":
		return []Finding{check.Warn("the materialized view fails to refresh, and "+age,
			showViews+" has the error; correct the source, or replace the view as a user who may read it")}
	case status.IsOverdue(v.Materialization, now):
		return []Finding{check.Warn("the materialized view is overdue, and "+age,
			"run a broker that has SQL turned on and DuckDB installed, or see 'korvet docs runbooks/KorvetViewOverdue'")}
	}
	return nil
}
