// Package cgroup reads the limits that Linux's control groups put on this process.
package cgroup

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strings"
)

// MemoryLimit returns the memory that this process and its children may use, in bytes: the lowest limit of its cgroup
// and that group's ancestors, v1 or v2, and at most the machine's memory. It is math.MaxInt64 outside Linux.
func MemoryLimit() int64 { return memoryLimit(os.DirFS("/")) }

func memoryLimit(root fs.FS) int64 {
	limit := readLimit(root, "proc/meminfo", "MemTotal:")
	if limit < math.MaxInt64>>10 {
		limit <<= 10 // The file counts in KiB.
	}

	for line := range strings.Lines(readText(root, "proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		if controllers != "" && !hasMemory(controllers) {
			continue
		}
		for _, m := range findMounts(root, controllers == "") {
			limit = min(limit, m.lowestLimit(root, group))
		}
	}
	return limit
}

func hasMemory(controllers string) bool {
	return slices.Contains(strings.Split(controllers, ","), "memory")
}

// mount is a directory that shows a cgroup and its descendants. In a container, that cgroup need not be the root.
type mount struct{ dir, group string }

// findMounts returns the usual place of the memory controller, and those at which it is known to be mounted.
func findMounts(root fs.FS, v2 bool) []mount {
	mounts := []mount{{dir: "sys/fs/cgroup/memory", group: "/"}}
	if v2 {
		mounts[0].dir = "sys/fs/cgroup"
	}

	for line := range strings.Lines(readText(root, "proc/self/mountinfo")) { // See proc_pid_mountinfo(5).
		place, system, _ := strings.Cut(strings.TrimSpace(line), " - ")
		matches := strings.HasPrefix(system, "cgroup ") && hasMemory(system)
		if v2 {
			matches = strings.HasPrefix(system, "cgroup2 ")
		}
		if fields := strings.Fields(place); matches && len(fields) >= 5 {
			mounts = append(mounts, mount{dir: strings.TrimPrefix(fields[4], "/"), group: fields[3]})
		}
	}
	return mounts
}

// lowestLimit returns the lowest limit of a group and its ancestors, as far as the mount shows them.
func (m mount) lowestLimit(root fs.FS, group string) int64 {
	limit := int64(math.MaxInt64)
	below, shown := strings.CutPrefix(path.Clean("/"+group)+"/", strings.TrimSuffix(m.group, "/")+"/")
	if !shown {
		return limit
	}

	dir := m.dir
	for name := range strings.SplitSeq("/"+below, "/") {
		dir = path.Join(dir, name)
		for _, file := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
			limit = min(limit, readLimit(root, path.Join(dir, file), ""))
		}
		// Version 1 also reports the limit of the ancestors that a container cannot see.
		limit = min(limit, readLimit(root, path.Join(dir, "memory.stat"), "hierarchical_memory_limit"))
	}
	return limit
}

// readLimit returns the number that follows a label in a file, or math.MaxInt64 if there is none, as with "max".
func readLimit(root fs.FS, file, label string) int64 {
	_, text, _ := strings.Cut(readText(root, file), label)
	var n int64
	_, err := fmt.Sscanf(text, "%d", &n)
	if err != nil || n <= 0 {
		return math.MaxInt64
	}
	return n
}

// readText returns "" for a file that this system does not have.
func readText(root fs.FS, file string) string {
	data, _ := fs.ReadFile(root, file)
	return string(data)
}
