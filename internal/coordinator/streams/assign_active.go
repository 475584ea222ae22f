package streams

import (
	"cmp"
	"slices"
)

// placeActive chooses a thread for each task, in several passes. Each pass runs for all tasks before the next, so that a
// task without state does not take the room of one that has some.
func placeActive(tasks []*placement, threads []*thread, q *quota) {
	pass := func(tasks []*placement, choose func(*placement) *thread) {
		for _, p := range tasks {
			if len(p.holders) > 0 {
				continue
			}
			if t := choose(p); t != nil && q.hasRoom(t) {
				p.place(t)
				q.count(t)
			}
		}
	}

	// In this order, a thread that has too many tasks gives up some of each subtopology.
	byPartition := slices.SortedStableFunc(slices.Values(tasks),
		func(a, b *placement) int { return cmp.Compare(a.task.Partition, b.task.Partition) })
	pass(byPartition, func(p *placement) *thread {
		if p.wasActive != nil && q.lacks(p.wasActive) {
			return p.wasActive
		}
		return nil
	})

	// A new thread takes from its own process before the extras are handed out, because that moves no state.
	pass(byPartition, func(p *placement) *thread {
		sibling := func(t *thread) bool { return q.lacks(t) && p.wasActive != nil && t.sameProcess(p.wasActive) }
		return best(threads, sibling, noPreference)
	})
	pass(byPartition, func(p *placement) *thread { return p.wasActive })

	pass(tasks, func(p *placement) *thread {
		hasState := func(t *thread) bool { return q.hasRoom(t) && p.warmth(t) > 0 }
		return best(threads, hasState, func(t *thread) rank { return rank{-p.warmth(t)} })
	})

	pass(tasks, func(*placement) *thread { return best(threads, q.hasRoom, noPreference) })
}

func noPreference(*thread) rank { return rank{} }

// quota divides active tasks evenly. Each thread gets base tasks, and some get an extra one. A process gets its share of
// the extras, rounded down or up. Otherwise processes with a thread for every task would never give one to a new process.
type quota struct {
	threads      int
	base, extras int
	taken        int // extras
	takenBy      map[*process]int
	roundUps     int // how many more processes may round their share up
}

// newQuota divides a number of tasks, which includes those that the threads already have.
func newQuota(tasks int, threads []*thread) *quota {
	n := len(threads)
	q := &quota{threads: n, base: tasks / n, extras: tasks % n, roundUps: tasks % n, takenBy: map[*process]int{}}
	for _, t := range threads {
		if _, seen := q.takenBy[t.process]; !seen {
			down, _ := q.share(t.process)
			q.roundUps -= down
			q.takenBy[t.process] = 0
		}
		q.count(t)
	}
	return q
}

// share returns a process's share of the extras, rounded both ways.
func (q *quota) share(p *process) (down, up int) {
	return q.extras * p.threads / q.threads, divideUp(q.extras*p.threads, q.threads)
}

// lacks reports whether a thread has fewer tasks than every thread gets.
func (q *quota) lacks(t *thread) bool { return len(t.Active) < q.base }

func (q *quota) hasRoom(t *thread) bool {
	if len(t.Active) != q.base || q.taken == q.extras {
		return q.lacks(t)
	}

	down, up := q.share(t.process)
	if q.roundUps > 0 {
		return q.takenBy[t.process] < up
	}
	return q.takenBy[t.process] < down
}

// count notes whether a thread's latest task is an extra one.
func (q *quota) count(t *thread) {
	if len(t.Active) <= q.base {
		return
	}

	q.taken++
	q.takenBy[t.process]++
	if down, _ := q.share(t.process); q.takenBy[t.process] > down {
		q.roundUps--
	}
}

func divideUp(a, b int) int { return (a + b - 1) / b }
