package groupscmd

import (
	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/cli/output"
)

// shareRows returns a row for each partition of a share group. Any number of members may read each.
func shareRows(g groups.Description) [][]string {
	rows := [][]string{
		{"GROUP", "TOPIC", "PARTITION", "START-OFFSET", "LOG-END-OFFSET", "LAG", "IN-FLIGHT", "REDELIVERIES"},
	}
	for _, o := range g.Offsets {
		rows = append(rows, []string{
			g.Group, o.Topic, output.Number(&o.Partition), output.Number(o.Committed), output.Number(o.LogEnd),
			output.Number(o.Lag), output.Number(o.InFlight), output.Number(o.Redeliveries),
		})
	}
	return rows
}
