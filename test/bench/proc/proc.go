// Package proc reads a process's CPU time and memory from Linux's /proc.
package proc

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"
)

// ticksPerSecond is Linux's USER_HZ, the unit of times in /proc/PID/stat.
const ticksPerSecond = 100

// CPU returns the seconds that a process has spent in user and kernel mode, in steps of 10 ms.
func CPU(pid int) (float64, error) {
	s, err := readStat(pid)
	return s.own, err
}

// CPUWithChildren is CPU for a process and its children, both those that run and those that have ended.
func CPUWithChildren(pid int) (float64, error) {
	for {
		before, err := readStat(pid)
		if err != nil {
			return 0, err
		}
		running, err := children(pid)
		if err != nil {
			return 0, err
		}
		seconds := 0.0
		for _, child := range running {
			seconds += child.own
		}

		// A child that has ended meanwhile could be counted twice.
		after, err := readStat(pid)
		if err != nil || after.endedChildren == before.endedChildren {
			return after.own + after.endedChildren + seconds, err
		}
	}
}

// CountChildren returns the number of a process's running children.
func CountChildren(pid int) (int, error) {
	running, err := children(pid)
	return len(running), err
}

// children returns the running children by pid. It visits all processes, because not every kernel lists them.
func children(parent int) (map[int]stat, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}

	found := map[int]stat{}
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if s, err := readStat(pid); err == nil && s.parent == parent {
			found[pid] = s
		}
	}
	return found, nil
}

// stat is a process's parent, and CPU times in seconds.
type stat struct {
	parent             int
	own, endedChildren float64
}

func readStat(pid int) (stat, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return stat{}, fmt.Errorf("read CPU time: %w", err)
	}
	return parseStat(text)
}

func parseStat(text []byte) (stat, error) {
	// The second field is the program's name in parentheses, which may hold anything.
	end := bytes.LastIndexByte(text, ')')
	fields := bytes.Fields(text[end+1:])
	if end < 0 || len(fields) < 15 {
		return stat{}, fmt.Errorf("read CPU time: unexpected %.80q", text)
	}

	var parent int
	var user, kernel, childrenUser, childrenKernel float64
	wanted := fmt.Sprintf("%s %s", fields[1], bytes.Join(fields[11:15], []byte(" ")))
	if _, err := fmt.Sscan(wanted, &parent, &user, &kernel, &childrenUser, &childrenKernel); err != nil {
		return stat{}, fmt.Errorf("read CPU time: %w", err)
	}
	return stat{
		parent: parent, own: (user + kernel) / ticksPerSecond, endedChildren: (childrenUser + childrenKernel) / ticksPerSecond,
	}, nil
}

// Resident returns a process's resident memory in bytes.
func Resident(pid int) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, fmt.Errorf("read resident memory: %w", err)
	}
	return parseResident(status)
}

func parseResident(status []byte) (int64, error) {
	for line := range bytes.Lines(status) {
		if fields := bytes.Fields(line); len(fields) == 3 && string(fields[0]) == "VmRSS:" {
			kib, err := strconv.ParseInt(string(fields[1]), 10, 64)
			if err != nil {
				return 0, fmt.Errorf("read resident memory: %w", err)
			}
			return kib << 10, nil
		}
	}
	return 0, fmt.Errorf("read resident memory: no VmRSS in %.80q", status)
}

// Peak watches a process's resident memory until stop is called, which returns the largest value seen.
func Peak(pid int, every time.Duration) (stop func() int64) {
	var largest int64
	done := make(chan struct{})
	var watching sync.WaitGroup
	sample := func() {
		if now, err := Resident(pid); err == nil { // a process that has ended has no memory
			largest = max(largest, now)
		}
	}
	watching.Go(func() {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for {
			sample()
			select {
			case <-ticker.C:
			case <-done:
				sample()
				return
			}
		}
	})
	return func() int64 {
		close(done)
		watching.Wait()
		return largest
	}
}
