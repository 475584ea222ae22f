// Package repairreport prints what korvet tables repair and korvet recover have found in damaged tables.
package repairreport

import (
	"fmt"
	"io"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/operations/tablerepair"
)

// maxPrintedFaults bounds the files that are named for one table. The JSON output has all.
const maxPrintedFaults = 10

// Print lists each table's faults, its affected partitions and the outcome.
func Print(out io.Writer, reports []*tablerepair.Report) {
	for _, r := range reports {
		for _, fault := range r.Faults[:min(len(r.Faults), maxPrintedFaults)] {
			fmt.Fprintf(out, "%s: %s\n", r.Topic, escape.Line(fault.String()))
		}
		if hidden := len(r.Faults) - maxPrintedFaults; hidden > 0 {
			fmt.Fprintf(out, "%s: and %s\n", r.Topic, output.Count(hidden, "more file"))
		}
		for _, p := range r.Partitions {
			fmt.Fprintf(out, "%s, partition %d: %s\n", r.Topic, p.Partition, tablerepair.Describe(p))
		}

		switch {
		case r.Error != "":
			fmt.Fprintf(out, "%s: failed: %s\n", r.Topic, escape.Line(r.Error))
		case r.Repaired:
			fmt.Fprintf(out, "%s: repaired; a storage worker continues to copy at its next tick\n", r.Topic)
		default:
			fmt.Fprintf(out, "%s: not repaired\n", r.Topic)
		}
	}
}

// Err returns an error with the next step, unless all tables are whole now.
func Err(reports []*tablerepair.Report) error {
	var failed, lossy, others int
	for _, r := range reports {
		switch {
		case r.Error != "":
			failed++
		case r.Repaired:
		case r.NeedsConsent():
			lossy++
		default:
			others++
		}
	}

	switch {
	case failed > 0:
		return fmt.Errorf("could not check or repair %s: remove the cause, and run 'korvet tables repair'",
			output.Count(failed, "table"))
	case lossy > 0:
		return fmt.Errorf("the store has lost data of %s: restore a later copy of the store, "+
			"or give the data up with 'korvet tables repair --accept-data-loss'", output.Count(lossy, "table"))
	case others > 0:
		return fmt.Errorf("%s can be repaired without a loss: run 'korvet tables repair'", output.Count(others, "table"))
	}
	return nil
}
