package demo

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/peers"
)

// shownEvents is the number of the latest events on a terminal.
const shownEvents = 6

// clusterView shows the machines and the tally, as frames or as plain lines. It is safe for concurrent use.
type clusterView struct {
	kafka, http []string
	terminal    *Terminal
	out         io.Writer
	started     time.Time
	query       *liveQuery

	mu      sync.Mutex
	killed  []bool // by id
	events  []string
	printer queryPrinter
}

func newClusterView(m *Machines, o ClusterOptions) *clusterView {
	v := &clusterView{kafka: m.kafka, http: m.http, terminal: o.Terminal, out: o.Out, started: time.Now()}
	v.query = newLiveQuery(m.http...)
	v.killed = make([]bool, len(m.kafka))
	if v.terminal == nil {
		fmt.Fprintf(v.out, "kafka %s, http %s, topic %s\n", strings.Join(m.kafka, ","), strings.Join(m.http, ","), Topic)
		fmt.Fprintln(v.out, "a live query at", QueryLink(m.http[0]))
	}
	v.note(fmt.Sprintf("starting %d machines in %s", len(m.kafka), m.Dir))
	return v
}

func (v *clusterView) elapsed() time.Duration { return time.Since(v.started).Round(time.Second) }

// note reports an event.
func (v *clusterView) note(event string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	line := fmt.Sprintf("%6v %s", v.elapsed(), event)
	v.events = append(v.events, line)
	v.events = v.events[max(0, len(v.events)-shownEvents):]
	if v.terminal == nil {
		fmt.Fprintln(v.out, line)
	}
}

func (v *clusterView) noteKill(id int, role peers.Role) {
	v.setKilled(id, true)
	v.note(fmt.Sprintf("killed machine %d (%s) and its Redis with SIGKILL", id, role))
}

func (v *clusterView) noteRevival(id int) {
	v.setKilled(id, false)
	v.note(fmt.Sprintf("started machine %d again", id))
}

func (v *clusterView) setKilled(id int, killed bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.killed[id] = killed
}

// show draws a frame or prints a line. A status without members means that no machine has answered.
func (v *clusterView) show(s peers.Status, t Tally) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.terminal != nil {
		_, rows := v.terminal.Size()
		v.terminal.Show(v.lines(s, t, rows))
		return
	}
	fmt.Fprintf(v.out, "%6v roles=%s epoch=%d acknowledged=%d read=%d repeated=%d longest_wait=%s\n", v.elapsed(),
		strings.Join(v.roles(s), ","), s.ElectionEpoch, t.Acknowledged, t.Read, t.Repeated, withoutSpaces(latency(t.LongestWait)))
	v.printer.print(v.out, v.query.latest())
}

// roles returns each machine's role, as the cluster reports it for those that run.
func (v *clusterView) roles(s peers.Status) (roles []string) {
	for id, killed := range v.killed {
		switch {
		case killed:
			roles = append(roles, "killed")
		case len(s.Members) == 0:
			roles = append(roles, string(peers.RoleUnreachable))
		default:
			roles = append(roles, string(s.Members[id].Role))
		}
	}
	return roles
}

func (v *clusterView) lines(s peers.Status, t Tally, rows int) []string {
	const row = "  %-8v %-12s %-16s %s"
	out := []string{
		fmt.Sprintf("korvet demo  %d machines  topic %s", len(v.kafka), Topic),
		fmt.Sprintf(row, "machine", "role", "kafka", "console"),
	}
	for id, role := range v.roles(s) {
		out = append(out, fmt.Sprintf(row, id, role, v.kafka[id], "http://"+v.http[id]+"/"))
	}
	state := fmt.Sprintf("epoch %d; machines that may still fail: %d", s.ElectionEpoch, s.Tolerates)
	if s.Problem != "" {
		state = "writes wait: " + s.Problem
	}
	out = append(out,
		"  "+state,
		"",
		fmt.Sprintf("  acknowledged %12s   longest wait %s", grouped(t.Acknowledged), latency(t.LongestWait)),
		fmt.Sprintf("  read         %12s   not yet read %s, read twice %s", grouped(t.Read),
			grouped(t.Acknowledged-t.Read), grouped(t.Repeated)),
		"",
	)

	free := rows - len(out) - queryHeight - 2 // for a blank line and the last one
	events := v.events[max(0, len(v.events)-max(free, 1)):]
	return slices.Concat(out, v.query.latest().lines(), []string{""}, events, []string{"  Ctrl-C stops everything"})
}
