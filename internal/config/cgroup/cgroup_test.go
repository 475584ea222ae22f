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
