package streams

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/test/testseed"
)

// instances returns members for processes with the given numbers of threads, in alternating zones.
func instances(threads ...int) (members []Member) {
	for p, n := range threads {
		for range n {
			members = append(members, Member{Process: fmt.Sprint("p", p), Tags: map[string]string{"zone": fmt.Sprint(p % 2)}})
		}
	}
	return members
}

// reassign assigns, makes the result the members' previous tasks, and counts the tasks that are new to a member.
func reassign(groups []TaskGroup, members []Member, rules Rules) (activeMoves, coldStarts int) {
	for i, a := range Assign(groups, members, rules) {
		before := members[i].Previous
		for _, task := range a.Active {
			if slices.Contains(before.Active, task) {
				continue
			}
			activeMoves++
			if !slices.Contains(before.Standby, task) {
				coldStarts++
			}
		}
		members[i].Previous = a
	}
	return activeMoves, coldStarts
}

func TestAssignmentsAreCompleteBalancedAndStable(t *testing.T) {
	for seed := range testseed.Range(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var groups []TaskGroup
		for i := range 1 + rng.IntN(4) {
			groups = append(groups, TaskGroup{fmt.Sprint(i), 1 + rng.Int32N(12), i%2 == 0})
		}
		rules := Rules{Standbys: rng.IntN(3)}

		var members []Member
		for range 12 {
			if len(members) > 1 && rng.IntN(3) == 0 {
				i := rng.IntN(len(members))
				members = slices.Delete(members, i, i+1)
			} else {
				members = append(members, Member{Process: fmt.Sprint(rng.IntN(4))})
			}

			reassign(groups, members, rules)
			if err := checkAssignment(groups, members, rules); err != nil {
				t.Fatalf("seed %d: %v in %v", seed, err, members)
			}
			if moves, _ := reassign(groups, members, rules); moves > 0 {
				t.Fatalf("seed %d: %d tasks moved without a reason", seed, moves)
			}
		}
	}
}

func checkAssignment(groups []TaskGroup, members []Member, rules Rules) error {
	active, copies := map[Task]int{}, map[Task][]string{}
	var loads, statefulLoads []int
	for _, m := range members {
		stateful := 0
		for _, task := range m.Previous.Active {
			active[task]++
			if groups[task.Subtopology[0]-'0'].Stateful {
				stateful++
			}
		}
		loads, statefulLoads = append(loads, len(m.Previous.Active)), append(statefulLoads, stateful)

		for _, task := range slices.Concat(m.Previous.Active, m.Previous.Standby) {
			if slices.Contains(copies[task], m.Process) {
				return fmt.Errorf("process %s has %v twice", m.Process, task)
			}
			copies[task] = append(copies[task], m.Process)
		}
	}
	if slices.Max(loads)-slices.Min(loads) > 1 || slices.Max(statefulLoads)-slices.Min(statefulLoads) > 1 {
		return fmt.Errorf("loads of %v, stateful %v", loads, statefulLoads)
	}

	_, processes := threadsOf(members)
	for _, g := range groups {
		want := 1
		if g.Stateful {
			want = min(1+rules.Standbys, processes)
		}
		for p := range g.Count {
			if task := (Task{g.Subtopology, p}); active[task] != 1 || len(copies[task]) != want {
				return fmt.Errorf("%v is active %d times, and has %d of %d copies", task, active[task], len(copies[task]), want)
			}
		}
	}
	return nil
}

func TestANewMemberTakesOnlyItsShare(t *testing.T) {
	groups, members := []TaskGroup{{"0", 12, false}, {"1", 12, true}}, instances(1, 1, 1, 1)
	reassign(groups, members[:3], Rules{})
	if moves, _ := reassign(groups, members, Rules{}); moves != 6 {
		t.Errorf("%d tasks moved, want 6", moves)
	}
}

func TestANewProcessGetsTasksAlthoughTheOldOneHasEnoughThreads(t *testing.T) {
	groups, members := []TaskGroup{{"0", 4, true}}, instances(4, 4)
	reassign(groups, members[:4], Rules{})
	if moves, _ := reassign(groups, members, Rules{}); moves != 2 {
		t.Errorf("%d tasks moved, want 2", moves)
	}
}

func TestNoNewProcessStaysIdleWhileAnotherHasTwoTasks(t *testing.T) {
	groups, members := []TaskGroup{{"0", 10, true}}, instances(slices.Repeat([]int{2}, 9)...)
	reassign(groups, members[:10], Rules{})
	if moves, _ := reassign(groups, members, Rules{}); moves != 4 {
		t.Errorf("%d tasks moved to 4 new processes", moves)
	}
}

func TestANewThreadTakesTasksFromItsOwnProcess(t *testing.T) {
	groups, members := []TaskGroup{{"0", 4, true}}, instances(2, 1)
	reassign(groups, members[1:], Rules{})
	other := members[2].Previous.Active

	reassign(groups, members, Rules{})
	if got := members[2].Previous.Active; !slices.Equal(got, other) {
		t.Errorf("the other process has %v instead of %v", got, other)
	}
}

// Balance comes first, so the remainder of the division can cost one task its standby.
func TestTheTasksOfAFailedInstanceGoToTheirStandbys(t *testing.T) {
	rules := Rules{Standbys: 1}
	for n := 2; n <= 6; n++ {
		for tasks := int32(1); tasks <= 32; tasks++ {
			for failed := range n {
				groups, members := []TaskGroup{{"0", tasks, true}}, instances(slices.Repeat([]int{1}, n)...)
				reassign(groups, members, rules)
				if _, cold := reassign(groups, slices.Delete(members, failed, failed+1), rules); cold > 1 {
					t.Errorf("instance %d of %d fails: %d of %d tasks start without state", failed, n, cold, tasks)
				}
			}
		}
	}
}

func TestARestartedApplicationFindsItsStateOnDisk(t *testing.T) {
	members := instances(1, 1)
	members[0].Offsets = map[Task]int64{{"0", 0}: 10, {"0", 1}: 900}
	members[1].Offsets = map[Task]int64{{"0", 0}: 500, {"gone", 0}: 1}
	if got := fmt.Sprint(Assign([]TaskGroup{{"0", 2, true}}, members, Rules{})); got != "[{[{0 1}] []} {[{0 0}] []}]" {
		t.Error(got)
	}
}

func TestStandbysMoveToAnotherZoneOnceItIsATag(t *testing.T) {
	groups, members := []TaskGroup{{"0", 20, true}}, instances(2, 1, 2, 1, 1)
	reassign(groups, members, Rules{Standbys: 1})
	reassign(groups, members, Rules{Standbys: 1, Tags: ParseTags(" zone,, zone")})

	seen := map[string]bool{}
	for _, m := range members {
		for _, task := range slices.Concat(m.Previous.Active, m.Previous.Standby) {
			seen[fmt.Sprint(task, m.Tags)] = true
		}
	}
	if len(seen) != 40 {
		t.Errorf("only %d of 20 tasks are in both zones", len(seen)-20)
	}
}

// BenchmarkAssign reassigns 5,000 stateful tasks with a standby each to 500 threads.
func BenchmarkAssign(b *testing.B) {
	groups, members := []TaskGroup{{"0", 5000, true}}, instances(slices.Repeat([]int{10}, 50)...)
	rules := Rules{Standbys: 1, Tags: []string{"zone"}}
	reassign(groups, members, rules)
	for b.Loop() {
		Assign(groups, members[10:], rules)
	}
}
