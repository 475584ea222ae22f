package main

import (
	"time"

	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/bench/system"
)

// cost measures the CPU and memory that a system's processes use during a load.
type cost struct {
	processes map[string]int // pid by role
	before    map[string]float64
	peaks     map[string]func() int64
}

func watch(processes map[string]int) (*cost, error) {
	c := &cost{processes: processes, before: map[string]float64{}, peaks: map[string]func() int64{}}
	for part, pid := range processes {
		cpu, err := cpuOf(part, pid)
		if err != nil {
			c.abandon()
			return nil, err
		}
		c.before[part] = cpu
		c.peaks[part] = proc.Peak(pid, 50*time.Millisecond)
	}
	return c, nil
}

// cpuOf includes the children that Redis forks for snapshots and rewrites. A broker's child is Redis, which has its own
// role.
func cpuOf(role string, pid int) (float64, error) {
	if program, _ := system.SplitRole(role); program == "redis" {
		return proc.CPUWithChildren(pid)
	}
	return proc.CPU(pid)
}

func (c *cost) abandon() {
	for _, peak := range c.peaks {
		peak()
	}
}

// stop calls each with every program's CPU seconds since the start and its peak resident memory in bytes. In a cluster,
// both are sums over the machines.
func (c *cost) stop(each func(program string, cpu float64, peak int64)) error {
	var failed error
	cpu, peaks := map[string]float64{}, map[string]int64{}
	for role, pid := range c.processes {
		after, err := cpuOf(role, pid)
		peak := c.peaks[role]()
		if err != nil {
			failed = err
			continue
		}
		program, _ := system.SplitRole(role)
		cpu[program] += after - c.before[role]
		peaks[program] += peak
	}
	for program := range cpu {
		each(program, cpu[program], peaks[program])
	}
	return failed
}
