package redisproc

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// startLimitable starts a server that survives a limit on its file sizes, and that writes to a file which it opened for
// a rewrite. It returns that file.
func startLimitable(t *testing.T, o Options) (*Process, string) {
	server, err := o.Binary(t.Context())
	must(t, err)
	wrapper := filepath.Join(t.TempDir(), "redis-server")
	must(t, os.WriteFile(wrapper, fmt.Appendf(nil, "#!/bin/sh\ntrap '' XFSZ\nexec '%s' \"$@\"\n", server), 0o700))
	o.Binary = func(context.Context) (string, error) { return wrapper, nil }
	p, err := Start(t.Context(), o)
	must(t, err)
	t.Cleanup(func() { p.Stop(context.Background()) })

	do(t, p, "REPLICAOF", "NO", "ONE")
	do(t, p, "BGREWRITEAOF")
	awaitInfo(t, p, "aof_rewrite_in_progress:0")
	return p, lastCommandFile(t, p.Dir())
}

func awaitInfo(t *testing.T, p *Process, line string) {
	eventually(t, line, func() bool { return strings.Contains(do(t, p, "INFO", "persistence"), line) })
}

// writeThroughAnError sets three keys. The second one's write stops after 40 bytes, as on a full disk, and is repeated.
func writeThroughAnError(t *testing.T, p *Process, path string) {
	value := strings.Repeat("x", 100_000) // The log stays below the limit.
	do(t, p, "SET", "before", value)
	eventually(t, "the first write", func() bool { return strings.HasSuffix(read(t, path), value+"\r\n") })

	var original unix.Rlimit
	must(t, unix.Prlimit(p.PID(), unix.RLIMIT_FSIZE, nil, &original))
	limit := unix.Rlimit{Cur: uint64(len(read(t, path))) + 40, Max: original.Max}
	must(t, unix.Prlimit(p.PID(), unix.RLIMIT_FSIZE, &limit, nil))
	do(t, p, "SET", "during", value)
	awaitInfo(t, p, "aof_last_write_status:err")

	must(t, unix.Prlimit(p.PID(), unix.RLIMIT_FSIZE, &original, nil))
	awaitInfo(t, p, "aof_last_write_status:ok")
	do(t, p, "SET", "after", value)
}

// This test is not parallel, because a concurrent fork could hold the wrapper open for writing while it is executed.
func TestAShortWriteLosesNothing(t *testing.T) {
	for name, c := range map[string]struct{ member, rewritten bool }{
		"a start from the hole":          {},
		"a rewrite":                      {rewritten: true},
		"a member's start from the hole": {member: true},
		"a member's rewrite":             {member: true, rewritten: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := options(t.TempDir())
			o.Detached = c.member
			p, path := startLimitable(t, o)
			if !c.rewritten {
				do(t, p, "ACL", "SETUSER", "default", "-bgrewriteaof")
			}

			writeThroughAnError(t, p, path)
			if c.rewritten {
				eventually(t, "the file to be replaced", func() bool { return unix.Access(path, unix.F_OK) != nil })
			}
			p.Stop(context.Background())

			p, err := Start(t.Context(), o)
			must(t, err)
			defer p.Stop(context.Background())
			reports := append(UnconfirmedHoles(o.Dir), DamagedEnds(o.Dir)...)
			if keys := do(t, p, "DBSIZE"); keys != "3" || len(reports) > 0 {
				t.Errorf("%s keys, and the reports %q", keys, reports)
			}
		})
	}
}
