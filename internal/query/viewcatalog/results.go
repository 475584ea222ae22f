package viewcatalog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// fillPatience is how long a query waits for a materialized view that is getting its first rows, or other columns.
const fillPatience = 10 * time.Second

// findResult returns a materialized view once its topic has a whole result, and warns if that is out of date.
func (r *Reader) findResult(ctx context.Context, v *views.View) (*views.View, error) {
	store := r.catalog.settings.Store
	waiting, cancel := context.WithTimeout(ctx, fillPatience)
	defer cancel()

	for backoff := (wait.Backoff{First: 20 * time.Millisecond, Max: 250 * time.Millisecond}); !IsFilled(v); {
		stored, err := store.Current(ctx)
		if err != nil {
			return nil, unavailable(err)
		}

		latest := stored[v.Name]
		if latest == nil || latest.Revision != v.Revision {
			return nil, invalid(ErrNotFilled, "the materialized view %s gets its rows when its transaction commits", v.Name)
		}
		v = latest
		if !IsFilled(v) && !backoff.Sleep(waiting) {
			status, _ := store.Status(ctx, v.Name) // It only adds the cause.
			message := fmt.Sprintf("the materialized view %s is still being filled%s", v.Name, r.causeIn(v, status))
			return nil, &engine.Error{Kind: engine.Unavailable, Message: message, Cause: ErrNotFilled}
		}
	}

	return v, r.warnOfAge(ctx, v)
}

// warnOfAge also covers the materialized views that a view is computed from, since it is no fresher than they are.
func (r *Reader) warnOfAge(ctx context.Context, v *views.View) error {
	for _, used := range r.set.InOrder([]string{v.Name}) {
		if !used.IsMaterialized() {
			continue
		}

		status, err := r.catalog.settings.Store.Status(ctx, used.Name)
		if err != nil {
			return unavailable(err)
		}
		for _, warning := range r.warningsAbout(used, status) {
			if !slices.Contains(r.views.Warnings, warning) {
				r.views.Warnings = append(r.views.Warnings, warning)
			}
		}
	}
	return nil
}

func (r *Reader) warningsAbout(v *views.View, status views.Status) (warnings []string) {
	now := r.catalog.now()
	if status.IsOverdue(v.Materialization, now) {
		age := "its age is unknown"
		if !status.CurrentAt.IsZero() {
			age = "it shows its sources as of " + humanize.RelTime(status.CurrentAt, now, "ago", "from now")
		}
		warnings = append(warnings, fmt.Sprintf("the materialized view %s is overdue, and %s%s", v.Name, age, r.causeIn(v, status)))
	}

	if status.LateRecords > 0 {
		warnings = append(warnings, fmt.Sprintf("the materialized view %s lacks %d records that came after rows of their period had "+
			"expired: keep the source's rows for longer, with remote.storage.iceberg.retention.ms", v.Name, status.LateRecords))
	}
	return warnings
}

// causeIn returns the end of a sentence about a view that is not current.
func (r *Reader) causeIn(v *views.View, status views.Status) string {
	if status.Error == "" {
		return ""
	}
	return ": " + r.errorOf(v, status)
}

// errorOf returns the error of a view's last refresh. DuckDB's messages quote values, so it is only for those who may read
// the sources, and for the owner, who may have lost that right.
func (r *Reader) errorOf(v *views.View, status views.Status) string {
	if status.Error == "" || r.caller.Principal.Name() == string(v.Owner.Name) || r.mayReadSources(v) {
		return status.Error
	}
	return "its refresh fails, and its owner " + string(v.Owner.Name) + " can see why"
}

func (r *Reader) mayReadSources(v *views.View) bool {
	reach, err := r.set.Reach(v.Uses)
	for _, name := range reach.Tables {
		if t := r.catalog.topicNamed(name); t != nil {
			name = t.Name
		}
		if !r.access.Allows(acl.Read, acl.Topic, name) {
			return false
		}
	}
	return err == nil
}
