package erasecommand

import (
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/metadata/views"
)

// refreshPatience bounds the wait for one view, so that the erasure goes on if no broker refreshes it.
const refreshPatience = 5 * time.Minute

// View is a materialized view that may hold values of the erased rows.
type View struct {
	Name string
	// Refresh returns once the view equals its query, with its status then.
	Refresh func(context.Context) (views.Status, error)
	// Open returns the view's topic as a target without views.
	Open func(context.Context) (*Target, error)
}

// refreshViews has the views supersede their rows from the deleted ones, which their own erasures then remove. It returns a
// survey for each. A view that fails is erased all the same, since its table may have superseded rows.
func (s *survey) refreshViews(ctx context.Context) (surveys []*survey) {
	const failedAdvice = "make its refresh work or drop the view, and repeat the command"
	for _, v := range s.Views {
		s.options.Progress("refreshing the view " + v.Name)
		waiting, cancel := context.WithTimeout(ctx, refreshPatience)
		status, err := v.Refresh(waiting)
		cancel()

		target, openErr := v.Open(ctx)
		switch {
		case err != nil: // The error of a refresh may quote the very value that is being erased.
			s.add(PlaceViews, "it was not refreshed, so it may still show the rows: SHOW VIEWS has the cause", failedAdvice).View = v.Name
		case openErr != nil:
			s.add(PlaceViews, "its table cannot be opened: "+openErr.Error(), "repeat the command").View = v.Name
		case status.FinalPeriods > 0 && len(s.checks) == 0:
			what := fmt.Sprintf("it has %d final periods, whose rows are no longer computed from the table", status.FinalPeriods)
			s.add(PlaceViews, what, "repeat the command with --filter or --search, which checks those rows").View = v.Name
		}

		if openErr == nil {
			s.report.Views = append(s.report.Views, v.Name)
			surveys = append(surveys, &survey{
				Target: target, isView: true, options: s.options, checks: newChecks(s.options.Searches), report: s.report,
			})
		}
	}
	return surveys
}
