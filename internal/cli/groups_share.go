package cli

import "github.com/korvet-io/korvet/internal/admin/groups"

// shareRows returns a row for each partition of a share group. Any number of members may read each.
func shareRows(g groups.Description) [][]string {
	rows := [][]string{
		{"GROUP", "TOPIC", "PARTITION", "START-OFFSET", "LOG-END-OFFSET", "LAG", "IN-FLIGHT", "REDELIVERIES"},
	}
	for _, o := range g.Offsets {
		rows = append(rows, []string{
			g.Group, o.Topic, number(&o.Partition), number(o.Committed), number(o.LogEnd), number(o.Lag),
			number(o.InFlight), number(o.Redeliveries),
		})
	}
	return rows
}
