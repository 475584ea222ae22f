package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/operations/tablerepair"
)

const repairFix = "restore a later copy of the store if you have one, and otherwise run 'korvet tables repair'; " +
	"see 'korvet docs runbooks/incomplete-store'"

// lostRecords checks that the store has the records that Redis and the tables' metadata expect of it.
func (d diagnosis) lostRecords(ctx context.Context, s *direct.Storage) []Finding {
	if _, err := s.Metadata("").ReadState(ctx); err != nil { // other checks report Redis
		return nil
	}

	reports, err := s.TableRepair("").Check(ctx)
	if err != nil && !errors.Is(err, direct.ErrNoLabel) { // the check of recovery reports the label
		check := Check{Area: "tables"}
		return []Finding{check.Warn("cannot check the tables for missing records: "+d.detail(err.Error()), storeFirst)}
	}
	return damageFindings(slices.DeleteFunc(reports, func(r *tablerepair.Report) bool { return d.hides(r.Topic) }))
}

func damageFindings(reports []*tablerepair.Report) (findings []Finding) {
	var unchecked []string
	cause := ""
	for _, r := range reports {
		check := Check{Area: "tables", Subject: r.Topic}
		for _, p := range r.Partitions {
			message := fmt.Sprintf("the store lacks records of partition %d: %s", p.Partition, tablerepair.Describe(p))
			findings = append(findings, check.Fail(message, repairFix))
		}
		switch {
		case !r.Damaged():
			unchecked = append(unchecked, r.Topic)
			cause = r.Error
		case len(r.Partitions) == 0:
			findings = append(findings, check.Fail(r.Faults[0].String(), repairFix))
		}
	}

	check := Check{Area: "tables"}
	if hidden := len(findings) - maxTableFindings; hidden > 0 {
		more := check.Fail(fmt.Sprintf("%d more findings are not shown", hidden), "run 'korvet tables repair --dry-run'")
		findings = append(findings[:maxTableFindings], more)
	}
	if len(unchecked) > 0 {
		findings = append(findings, check.Warn(firstNames(unchecked)+": cannot check for missing records: "+cause, storeFirst))
	}
	return findings
}
