package main

import (
	"cmp"
	"slices"
	"time"
)

const (
	// spareCores must be idle for another test to start. They absorb the bursts of the tests that are running.
	spareCores = 0.4
	// startInterval lets a test's load show before the next one starts.
	startInterval = time.Second
)

// phase is a list of jobs that run side by side.
type phase struct {
	jobs  []job
	least int // this many run whatever the load, so that other work on the machine cannot stall the phase
	most  int // bounds memory, and the burst when waiting tests wake together
}

// phases separates the tests that wait from those that start heavy programs or need the whole machine.
// In each phase the longest start first.
func phases(jobs []job, cores int) []phase {
	jobs = slices.Clone(jobs)
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(a.rank(), b.rank()) })

	waiting := phase{least: cores, most: 5 * cores}
	bursting := phase{least: cores, most: 2 * cores}
	single := phase{least: 1, most: 1}
	for _, j := range jobs {
		switch {
		case alone.MatchString(j.String()):
			single.jobs = append(single.jobs, j)
		case heavy.MatchString(j.String()):
			bursting.jobs = append(bursting.jobs, j)
		default:
			waiting.jobs = append(waiting.jobs, j)
		}
	}
	return []phase{waiting, bursting, single}
}

// run calls work for each job, concurrently, and returns when all calls have. idleCores tells how many processors were
// idle since its last call.
func (p phase) run(idleCores func() float64, work func(job)) {
	ticker := time.NewTicker(startInterval)
	defer ticker.Stop()

	ended := make(chan struct{})
	queue := p.jobs
	running := 0
	hasRoom := false
	for len(queue) > 0 || running > 0 {
		mayStart := running < p.least || hasRoom && running < p.most
		if len(queue) > 0 && mayStart {
			next := queue[0]
			queue = queue[1:]
			running++
			hasRoom = false
			go func() {
				work(next)
				ended <- struct{}{}
			}()
			continue
		}

		select {
		case <-ended:
			running--
		case <-ticker.C:
			hasRoom = idleCores() >= spareCores
		}
	}
}
