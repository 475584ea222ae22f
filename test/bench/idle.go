package main

import "time"

const (
	idleStep = 100 * time.Millisecond
	// idleCores is the load below which a system counts as idle. Heartbeats and the benchmark's polls take less.
	idleCores = 0.25
)

// watchIdle adds up the steps in which a system is idle, until stop is called. cpu returns its CPU seconds so far.
func watchIdle(cpu func() float64) (stop func() time.Duration) {
	stopped := make(chan struct{})
	total := make(chan time.Duration)
	go func() {
		var idle time.Duration
		for {
			began := time.Now()
			before := cpu()
			select {
			case <-stopped:
				total <- idle
				return
			case <-time.After(idleStep):
			}

			if step := time.Since(began); cpu()-before < idleCores*step.Seconds() {
				idle += step
			}
		}
	}()

	return func() time.Duration {
		close(stopped)
		return <-total
	}
}

// totalCPU returns the CPU seconds of processes. One that has ended counts as 0, and fails the measurement of the cost.
func totalCPU(processes map[string]int) (seconds float64) {
	for role, pid := range processes {
		cpu, _ := cpuOf(role, pid)
		seconds += cpu
	}
	return seconds
}
