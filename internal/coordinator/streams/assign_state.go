package streams

import "slices"

// placement is where a task's state is, and where the task has been placed so far.
type placement struct {
	task Task

	wasActive *thread            // nil if its member is gone
	had       []*thread          // had it in either role
	offsets   map[*process]int64 // of the state that processes have on disk

	holders []*thread // the active one first
}

// recordState notes the state that a thread has in the placements of the tasks that still exist.
func (t *thread) recordState(byTask map[Task]*placement) {
	for i, task := range slices.Concat(t.Previous.Active, t.Previous.Standby) {
		p := byTask[task]
		if p == nil {
			continue
		}
		p.had = append(p.had, t)
		if i < len(t.Previous.Active) {
			p.wasActive = t
		}
	}

	for task, offset := range t.Offsets {
		p := byTask[task]
		if p == nil {
			continue
		}
		if p.offsets == nil {
			p.offsets = map[*process]int64{}
		}
		p.offsets[t.process] = max(p.offsets[t.process], offset)
	}
}

// The warmth of state that is current. Older state on a disk has its offset as its warmth, and no state has 0.
const (
	inProcess = 1<<62 + iota
	inThread
)

// warmth measures how much of the task's state a thread has at hand.
func (p *placement) warmth(t *thread) int64 {
	switch {
	case slices.Contains(p.had, t):
		return inThread
	case slices.ContainsFunc(p.had, t.sameProcess):
		return inProcess
	}
	return min(p.offsets[t.process], inProcess-1)
}

func (t *thread) sameProcess(other *thread) bool { return t.process == other.process }

// place gives the task to a thread: as the active task the first time, and then as a standby.
func (p *placement) place(t *thread) {
	if len(p.holders) == 0 {
		t.Active = append(t.Active, p.task)
	} else {
		t.Standby = append(t.Standby, p.task)
		t.backs[p.holders[0].process]++
	}
	t.process.tasks++
	p.holders = append(p.holders, t)
}
