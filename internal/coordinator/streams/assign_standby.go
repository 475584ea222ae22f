package streams

import "slices"

// placeStandbys gives each task a number of standbys, which must be below the number of processes. Different tags matter
// most, then that no thread exceeds its share of standbys by more than one, and then the state that a thread has.
func placeStandbys(tasks []*placement, threads []*thread, standbys int, tags []string) {
	share := divideUp(len(tasks)*standbys, len(threads))
	excess := func(t *thread) int { return max(0, len(t.Standby)-share) }

	choose := func(p *placement) *thread {
		owner := p.holders[0].process
		otherProcess := func(t *thread) bool { return !slices.ContainsFunc(p.holders, t.sameProcess) }
		return best(threads, otherProcess, func(t *thread) rank {
			return rank{int64(p.sharedTags(t, tags)), int64(excess(t)), -p.warmth(t), int64(t.loadWithout(owner))}
		})
	}

	// Standbys that find their state are placed first, so that the others do not take their room.
	for _, needsState := range []bool{true, false} {
		for _, p := range tasks {
			for len(p.holders) <= standbys {
				t := choose(p)
				if needsState && p.warmth(t) == 0 {
					break
				}
				p.place(t)
			}
		}
	}
}

// loadWithout returns the active tasks that a thread would have if a process failed, and the thread's standbys took over.
// A standby takes over only within the thread's quota, so the standbys of one process are spread over the others.
func (t *thread) loadWithout(failed *process) int { return len(t.Active) + t.backs[failed] }

// sharedTags counts the values of tags that a thread shares with the task's holders. A missing tag counts as shared.
func (p *placement) sharedTags(t *thread, tags []string) (shared int) {
	for _, tag := range tags {
		value, has := t.Tags[tag]
		for _, holder := range p.holders {
			if !has || value == holder.Tags[tag] {
				shared++
			}
		}
	}
	return shared
}
