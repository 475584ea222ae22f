package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/freshness"
)

// maxTableFindings bounds the findings about stale tables: a failure's text can differ for each of thousands.
const maxTableFindings = 10

// StaleTables reports why tables are stale, given the reasons by topic name. Topics with the same reason share a
// finding, and failures come first.
func (c Check) StaleTables(reasons map[string]freshness.Reason) (findings []Finding) {
	if len(reasons) == 0 {
		return []Finding{c.Pass("every table is within its target lag")}
	}
	var distinct []freshness.Reason
	topics := map[freshness.Reason][]string{}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		r := reasons[name]
		if topics[r] = append(topics[r], name); len(topics[r]) == 1 {
			distinct = append(distinct, r)
		}
	}
	var warnings, notes []Finding
	for _, r := range distinct {
		switch message := firstNames(topics[r]) + ": " + r.Message; {
		case r.Cause == freshness.Failing:
			findings = append(findings, c.Fail(message, r.Fix))
		case r.Cause.Configured():
			notes = append(notes, c.Pass(message))
		default:
			warnings = append(warnings, c.Warn(message, r.Fix))
		}
	}
	if findings = slices.Concat(findings, warnings, notes); len(findings) > maxTableFindings {
		more := c.Warn(fmt.Sprintf("%d more reasons are not shown", len(findings)-maxTableFindings),
			"run 'korvet tables describe TOPIC' for a topic's reason")
		findings = append(findings[:maxTableFindings], more)
	}
	return findings
}
