package cli

import (
	"path/filepath"
	"testing"
)

func TestCommandsFindARunningChildRedis(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	h, s := newHome(t), shell{t: t}
	h.start(h.demo("--rate", "1")...).says("in=")
	dir := filepath.Join(h.dir, "demo")
	s.expect("", "redis check --korvet.redis.data-dir="+dir, exitOK, "0 errors")
	s.expect("", "tables list --korvet.redis.data-dir="+dir, exitOK, "events")
}
