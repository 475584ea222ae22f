package config

import (
	"strings"
	"testing"
)

func TestHDFSLocationsAreChecked(t *testing.T) {
	for path, want := range map[string]string{
		"hdfs://lake/korvet": "", "hdfs://host:8020/a/b/": "", "hdfs:///korvet": "must name", "hdfs://lake/": "must name",
		"hdfs://a,b/korvet": "must name", "hdfs://lake/a:b": "colon", "hdfs://user@lake/a": "@", "viewfs://lake/a": "hdfs://",
		"hdfs://host:99999/a": "port",
	} {
		got := remotePath(path)
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
