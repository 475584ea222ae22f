package groupscmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
)

// describe prints a table for each group: its members, its state, or else its offsets.
func (p printer) describe(list []groups.Description, members, state bool) error {
	if p.json {
		if list == nil {
			list = []groups.Description{}
		}
		return output.JSON(p.out, list)
	}
	printed := false
	for _, g := range list {
		if len(g.Members) == 0 {
			fmt.Fprintf(p.err, "group %s has no members\n", escape.Line(g.Group))
		}
		if g.Streams != nil && g.Streams.Problem != "" {
			fmt.Fprintf(p.err, "group %s is not ready: %s\n", escape.Line(g.Group), escape.Line(g.Streams.Problem))
		}
		rows := p.offsetRows(g)
		switch {
		case members:
			rows = p.memberRows(g)
		case state:
			rows = p.stateRows(g)
		case g.Type == groups.Share:
			rows = shareRows(g)
		}
		if len(rows) == 1 {
			continue
		}
		if printed {
			fmt.Fprintln(p.out)
		}
		printed = true
		if err := p.table(rows); err != nil {
			return err
		}
		if g.TotalLag != nil { // not in the table, whose rows scripts add up
			fmt.Fprintf(p.err, "group %s has a total lag of %d\n", escape.Line(g.Group), *g.TotalLag)
		}
	}
	return nil
}

// offsetRows returns a row for each partition, then one for each member without partitions.
func (p printer) offsetRows(g groups.Description) [][]string {
	row := func(topic, partition, epoch string, rest ...string) []string {
		cells := []string{g.Group, topic, partition}
		if p.verbose {
			cells = append(cells, epoch)
		}
		return append(cells, rest...)
	}
	head := row("TOPIC", "PARTITION", "LEADER-EPOCH", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST",
		"CLIENT-ID")
	head[0] = "GROUP"
	rows := [][]string{head}
	for _, o := range g.Offsets {
		rows = append(rows, row(o.Topic, output.Number(&o.Partition), output.Number(o.LeaderEpoch),
			output.Number(o.Committed), output.Number(o.LogEnd), output.Number(o.Lag),
			output.OrDash(o.ConsumerID), output.OrDash(o.Host), output.OrDash(o.ClientID)))
	}
	for _, m := range g.Members {
		if m.PartitionCount() == 0 {
			rows = append(rows, row("-", "-", "-", "-", "-", "-", m.ConsumerID, m.Host, m.ClientID))
		}
	}
	return rows
}

// memberRows includes a column of instance ids only if a member has one.
func (p printer) memberRows(g groups.Description) [][]string {
	static := slices.ContainsFunc(g.Members, func(m groups.Member) bool { return m.InstanceID != "" })
	row := func(group, id, instance string, rest ...string) []string {
		cells := []string{group, id}
		if static {
			cells = append(cells, instance)
		}
		return append(cells, rest...)
	}
	head := row("GROUP", "CONSUMER-ID", "GROUP-INSTANCE-ID", "HOST", "CLIENT-ID", "#PARTITIONS")
	if g.Streams != nil {
		head = append(head, "ENDPOINT", "ACTIVE-TASKS", "STANDBY-TASKS")
	}
	if p.verbose {
		head = append(head, "CURRENT-EPOCH", "CURRENT-ASSIGNMENT", "TARGET-EPOCH", "TARGET-ASSIGNMENT")
	}
	rows := [][]string{head}
	for _, m := range g.Members {
		cells := row(g.Group, m.ConsumerID, output.OrDash(m.InstanceID), m.Host, m.ClientID, fmt.Sprint(m.PartitionCount()))
		if t := m.Streams; t != nil {
			cells = append(cells, output.OrDash(t.Endpoint), assignment(t.Active), assignment(t.Standby))
		}
		if p.verbose {
			cells = append(cells, output.Number(m.Epoch), assignment(m.Assignment), output.Number(g.AssignmentEpoch),
				assignment(m.Target))
		}
		rows = append(rows, cells)
	}
	return rows
}

func (p printer) stateRows(g groups.Description) [][]string {
	head := []string{"GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE"}
	cells := []string{g.Group, fmt.Sprintf("%s (%d)", g.Coordinator, g.CoordinatorID), output.OrDash(g.Assignor), g.State}
	if p.verbose {
		head = append(head, "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH")
		cells = append(cells, output.Number(g.Epoch), output.Number(g.AssignmentEpoch))
	}
	return [][]string{append(head, "#MEMBERS"), append(cells, fmt.Sprint(len(g.Members)))}
}

// assignment formats partitions as orders:0,1 payments:2.
func assignment(topics map[string][]int32) string {
	var words []string
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		var numbers []string
		for _, p := range topics[topic] {
			numbers = append(numbers, output.Number(&p))
		}
		words = append(words, topic+":"+strings.Join(numbers, ","))
	}
	return output.OrDash(strings.Join(words, " "))
}
