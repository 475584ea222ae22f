package streams

import (
	"cmp"
	"slices"
	"strings"
)

// Assignor is the name of the only assignor.
const Assignor = "sticky"

// Task is one partition of a subtopology.
type Task struct {
	Subtopology string
	Partition   int32
}

// Compare orders tasks by subtopology, and then by partition.
func (t Task) Compare(other Task) int {
	return cmp.Or(compareIDs(t.Subtopology, other.Subtopology), cmp.Compare(t.Partition, other.Partition))
}

// Assignment is the tasks of one member. An active task processes records. A standby keeps a copy of a task's state.
type Assignment struct{ Active, Standby []Task }

// Member is one thread of an application.
type Member struct {
	Process  string            // the threads of a process share a state directory
	Tags     map[string]string // such as the process's zone
	Previous Assignment
	Offsets  map[Task]int64 // how far the state on its disk has followed each task's changelogs
}

// Rules are a group's settings for standbys.
type Rules struct {
	Standbys int      `json:"standbys,omitempty"` // for each stateful task, as far as there are other processes
	Tags     []string `json:"tags,omitempty"`     // in which the copies of a task should differ
}

// ParseTags splits a list of tag names that are separated by commas.
func ParseTags(list string) (tags []string) {
	for tag := range strings.SplitSeq(list, ",") {
		if name := strings.TrimSpace(tag); name != "" && !slices.Contains(tags, name) {
			tags = append(tags, name)
		}
	}
	return tags
}

// Equal reports whether two rules are the same.
func (r Rules) Equal(other Rules) bool {
	return r.Standbys == other.Standbys && slices.Equal(r.Tags, other.Tags)
}

// Assign returns the tasks of each member. The result is deterministic, and:
//   - Each task is active on one member, and no process has a task twice.
//   - Members differ by at most one in their active tasks, and in the stateful ones among those.
//   - Within that balance, a task stays on its member, or else goes where the most of its state is.
func Assign(groups []TaskGroup, members []Member, rules Rules) []Assignment {
	if len(members) == 0 {
		return nil
	}

	var stateful, stateless []*placement
	byTask := map[Task]*placement{}
	for _, g := range groups {
		for partition := range g.Count {
			p := &placement{task: Task{g.Subtopology, partition}}
			byTask[p.task] = p
			if g.Stateful {
				stateful = append(stateful, p)
			} else {
				stateless = append(stateless, p)
			}
		}
	}

	threads, processes := threadsOf(members)
	for _, t := range threads {
		t.recordState(byTask)
	}

	// Stateful tasks choose first, because a stateless one moves for free.
	placeActive(stateful, threads, newQuota(len(stateful), threads))
	placeActive(stateless, threads, newQuota(len(byTask), threads))
	placeStandbys(stateful, threads, min(rules.Standbys, processes-1), rules.Tags)

	assignments := make([]Assignment, len(threads))
	for i, t := range threads {
		assignments[i] = t.Assignment
	}
	return assignments
}

// thread is a member with the tasks that it has been given so far.
type thread struct {
	*Member
	Assignment
	process *process
	backs   map[*process]int // its standbys, by the process that has the active task
}

type process struct{ threads, tasks int }

func threadsOf(members []Member) (threads []*thread, processes int) {
	byID := map[string]*process{}
	for i := range members {
		p := byID[members[i].Process]
		if p == nil {
			p = &process{}
			byID[members[i].Process] = p
		}
		p.threads++
		threads = append(threads, &thread{Member: &members[i], process: p, backs: map[*process]int{}})
	}
	return threads, len(byID)
}

// compareLoad orders threads by their tasks, and then by the tasks per thread of their processes.
func compareLoad(a, b *thread) int {
	return cmp.Or(
		cmp.Compare(len(a.Active)+len(a.Standby), len(b.Active)+len(b.Standby)),
		cmp.Compare(a.process.tasks*b.process.threads, b.process.tasks*a.process.threads),
	)
}

// rank holds the criteria for choosing a thread, the most important first. Lower is better.
type rank [4]int64

// best returns the eligible thread with the lowest rank, and among those the lowest load. It returns nil if none is
// eligible.
func best(threads []*thread, eligible func(*thread) bool, rankOf func(*thread) rank) (chosen *thread) {
	var lowest rank
	for _, t := range threads {
		if !eligible(t) {
			continue
		}
		r := rankOf(t)
		if chosen == nil || cmp.Or(slices.Compare(r[:], lowest[:]), compareLoad(t, chosen)) < 0 {
			chosen, lowest = t, r
		}
	}
	return chosen
}
