package cgroup

import (
	"math"
	"testing"
	"testing/fstest"
)

func cgroups(self string, files ...string) fstest.MapFS {
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(self)}}
	for i := 0; i < len(files); i += 2 {
		root["sys/fs/cgroup/"+files[i]] = &fstest.MapFile{Data: []byte(files[i+1] + "\n")}
	}
	return root
}

func with(root fstest.MapFS, file, text string) fstest.MapFS {
	root[file] = &fstest.MapFile{Data: []byte(text)}
	return root
}

func TestMemoryLimit(t *testing.T) {
	for name, c := range map[string]struct {
		root fstest.MapFS
		want int64
	}{
		"no cgroups":   {fstest.MapFS{}, math.MaxInt64},
		"v2 unlimited": {cgroups("0::/\n", "memory.max", "max"), math.MaxInt64},
		"v2 container": {cgroups("0::/\n", "memory.max", "500"), 500},
		"v2 ancestor":  {cgroups("0::/a/b\n", "a/b/memory.max", "900", "a/memory.high", "700"), 700},
		"v1 container": {cgroups("5:cpu:/x\n4:memory:/docker/id\n0::/\n", "memory/memory.limit_in_bytes", "300"), 300},
		"v1 host": {cgroups("4:memory:/a\n", "memory/a/memory.limit_in_bytes", "200",
			"memory/memory.limit_in_bytes", "9223372036854771712"), 200},
		"v1 hidden ancestor": {cgroups("4:memory:/task/id\n",
			"memory/memory.stat", "cache 1\nhierarchical_memory_limit 400\nhierarchical_memsw_limit 800"), 400},
		"v1 service in a container": {with(
			cgroups("4:memory:/docker/id/k.service\n", "memory/k.service/memory.limit_in_bytes", "100"),
			"proc/self/mountinfo", "40 36 0:36 /docker/id /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"), 100},
		"v2 mounted elsewhere": {with(cgroups("0::/a\n", "unified/a/memory.max", "600"),
			"proc/self/mountinfo", "46 36 0:42 / /sys/fs/cgroup/unified rw shared:4 - cgroup2 cgroup2 rw\n"), 600},
		"mount of another group": {with(cgroups("0::/ab\n", "other/memory.max", "600"),
			"proc/self/mountinfo", "46 36 0:42 /a /sys/fs/cgroup/other rw - cgroup2 cgroup2 rw\n"), math.MaxInt64},
		"small machine": {with(cgroups("0::/\n", "memory.max", "5000"), "proc/meminfo", "MemTotal:   2 kB\n"), 2048},
	} {
		if got := memoryLimit(c.root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func FuzzMemoryLimit(f *testing.F) {
	f.Add("0::/../..\n4:memory:", "-1")
	f.Fuzz(func(t *testing.T, self, limit string) {
		if got := memoryLimit(cgroups(self, "memory.max", limit)); got <= 0 {
			t.Errorf("limit %d", got)
		}
	})
}
