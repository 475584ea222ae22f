package migratecmd

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/migrate/mirror"
)

// behindText describes how far a copy is behind.
func behindText(behind int64, secondsLeft *int64) string {
	switch {
	case behind == 0:
		return "caught up"
	case secondsLeft == nil:
		return output.Count(int(behind), "offset") + " behind"
	}
	return fmt.Sprintf("%s behind, about %v left", output.Count(int(behind), "offset"),
		time.Duration(*secondsLeft)*time.Second)
}

func (p printer) mirrorProgress(n mirror.Progress) {
	state := behindText(n.Behind, n.SecondsLeft)
	switch {
	case n.Waiting != "":
		state = "retrying: " + n.Waiting
	case len(n.Failing) > 0:
		state = output.Count(int(n.Behind), "offset") + " behind, and cannot copy " + strings.Join(n.Failing, ", ")
	}
	p.say(fmt.Sprintf("%s: copied %s, %s; %s", output.Count(n.Topics, "topic"), output.Count(int(n.Records), "record"),
		output.Size(n.Bytes), state))
}

// section prints a heading and its lines, if there are any.
func (p printer) section(heading string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(p.out, "\n%s:\n", heading)
	}
	for _, line := range lines {
		fmt.Fprintf(p.out, "  %s\n", escape.Line(line))
	}
}

func (p printer) mirrorPlan(plan *mirror.Plan) error {
	if p.json {
		return output.JSON(p.out, plan)
	}
	rows := [][]string{{"topic", "state", "partitions", "offsets", "at the source", "layout", "in Redis"}}
	var settings []string
	for _, t := range plan.Topics {
		size := "-"
		memory := output.Size(t.RedisBytes)
		if t.Bytes >= 0 {
			size = output.Size(t.Bytes)
		}
		if t.Tiered {
			memory = "tiered"
		}
		rows = append(rows, []string{
			t.Topic, string(t.State), strconv.Itoa(t.Partitions), output.Number(&t.Offsets), size,
			output.OrDash(t.Layout), memory,
		})
		line := t.Topic + ":"
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			line += " " + name + "=" + t.Configs[name]
		}
		if len(t.Configs) > 0 {
			settings = append(settings, line)
		}
	}
	if err := p.table(rows); err != nil {
		return err
	}
	fmt.Fprintf(p.out, "\nthe new topics that are not tiered need about %s of Redis memory\n", output.Size(plan.RedisBytes))
	p.section("settings", settings)
	p.section("also copied", append([]string{"the commits of " + output.Count(len(plan.Groups), "group")}, plan.Copies...))
	p.section("not moved", plan.NotMoved)
	p.section("notes", plan.Notes)
	p.section("problems", plan.Problems)
	return nil
}

func (p printer) mirrorStatus(s *mirror.Status) error {
	if p.json {
		return output.JSON(p.out, s)
	}
	rows := [][]string{{"topic", "state", "partitions", "behind"}}
	mirroring := false
	for _, t := range s.Topics {
		row := []string{t.Topic, string(t.State), "-", "-"}
		if t.State == mirror.Mirroring {
			row[2] = strconv.Itoa(len(t.Partitions))
			row[3] = output.Number(&t.Behind)
			mirroring = true
		}
		rows = append(rows, row)
	}
	if err := p.table(rows); err != nil {
		return err
	}
	text := behindText(s.Behind, s.SecondsLeft)
	switch {
	case s.SecondsLeft == nil:
		fmt.Fprintln(p.out, text+", and not catching up")
	case s.Behind > 0, s.CaughtUp && mirroring:
		fmt.Fprintln(p.out, text)
	}
	if s.SubjectsBehind > 0 {
		fmt.Fprintf(p.out, "the schemas of %s are still to be copied\n", output.Count(s.SubjectsBehind, "subject"))
	}
	return p.mirrorGroups(s.Groups)
}

func (p printer) mirrorGroups(groups []mirror.Group) error {
	if len(groups) == 0 {
		return nil
	}
	rows := [][]string{{"group", "members at", "commits"}}
	for _, g := range groups {
		members, commits := "-", "copied"
		switch {
		case g.ActiveAtSource && g.ActiveAtTarget:
			members = "both"
		case g.ActiveAtSource:
			members = "source"
		case g.ActiveAtTarget:
			members = "target"
		}
		if g.Behind > 0 {
			commits = fmt.Sprintf("%d behind the source's", g.Behind)
		} else if g.Ahead > 0 {
			commits = fmt.Sprintf("%d ahead of the source's", g.Ahead)
		}
		rows = append(rows, []string{g.Name, members, commits})
	}
	fmt.Fprintln(p.out)
	return p.table(rows)
}

func (p printer) mirrorChecked(checked []mirror.Checked) error {
	if p.json {
		return output.JSON(p.out, checked)
	}
	rows := [][]string{{"topic", "compared", "wrong"}}
	for _, c := range checked {
		rows = append(rows, []string{c.Topic, output.Number(&c.Records), output.Number(&c.Wrong)})
	}
	return p.table(rows)
}

func (p printer) mirrorCutover(r *mirror.CutoverResult, complete bool, to string) error {
	if p.json {
		return output.JSON(p.out, r)
	}
	if len(r.Checked) > 0 {
		if err := p.mirrorChecked(r.Checked); err != nil {
			return err
		}
	}
	if err := p.mirrorGroups(r.Groups); err != nil || !complete {
		return err
	}
	p.section("not moved", r.NotMoved)
	fmt.Fprintf(p.out, "\nthe topics are cut over and writable: start the clients on %s\n", to)
	return nil
}
