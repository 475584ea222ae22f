package streams

import (
	"cmp"
	"slices"
)

// placeActive chooses a thread for each task, in three passes. Each pass runs for all tasks before the next, so that a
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
	pass(byPartition, func(p *placement) *thread { return p.wasActive })

	pass(tasks, func(p *placement) *thread {
		hasState := func(t *thread) bool { return q.hasRoom(t) && p.warmth(t) > 0 }
		return best(threads, hasState, func(t *thread) rank { return rank{-p.warmth(t)} })
	})

	pass(tasks, func(*placement) *thread { return best(threads, q.hasRoom, func(*thread) rank { return rank{} }) })
}

// quota divides active tasks evenly. Each thread gets base tasks, and some get an extra one. A process gets at most its
// share of the extras, rounded up. Otherwise a process with a thread for every task would never give one to another.
type quota struct {
	threads      int
	base, extras int
	taken        int // extras
	takenBy      map[*process]int
}

// newQuota divides a number of tasks, which includes those that the threads already have.
func newQuota(tasks int, threads []*thread) *quota {
	n := len(threads)
	q := &quota{threads: n, base: tasks / n, extras: tasks % n, takenBy: map[*process]int{}}
	for _, t := range threads {
		q.count(t)
	}
	return q
}

func (q *quota) hasRoom(t *thread) bool {
	if len(t.Active) != q.base {
		return len(t.Active) < q.base
	}
	return q.taken < q.extras && q.takenBy[t.process] < divideUp(q.extras*t.process.threads, q.threads)
}

// count notes whether a thread's latest task is an extra one.
func (q *quota) count(t *thread) {
	if len(t.Active) > q.base {
		q.taken++
		q.takenBy[t.process]++
	}
}

func divideUp(a, b int) int { return (a + b - 1) / b }
