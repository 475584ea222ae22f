package redisproc

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

func memberOptions(dir string) Options {
	o := options(dir)
	o.Detached = true
	return o
}

func exists(dir, prefix string) bool { return len(filesWithPrefix(dir, prefix)) > 0 }

func detach(t *testing.T, p *Process) { do(t, p, "REPLICAOF", "127.0.0.1", "0") }

// follow returns once a server has all data of a primary.
func follow(t *testing.T, p, primary *Process) {
	password, _ := Password(primary.dir)
	do(t, p, "CONFIG", "SET", "masterauth", password)
	do(t, p, "REPLICAOF", "127.0.0.1", strconv.Itoa(primary.port))
	eventually(t, "the link", func() bool { return strings.Contains(do(t, p, "INFO"), "master_link_status:up") })

	count := do(t, primary, "INCR", "count")
	eventually(t, "the last write", func() bool { return do(t, p, "MGET", "count") == "["+count+"]" })
}

func replicationID(t *testing.T, p *Process) string {
	return redisconn.InfoField(do(t, p, "INFO"), "master_replid")
}

// startPair starts two members that are in sync, with the key count at 1.
func startPair(t *testing.T) (primary, follower *Process) {
	primary = startWith(t, memberOptions(t.TempDir()))
	do(t, primary, "REPLICAOF", "NO", "ONE")
	do(t, primary, "CONFIG", "SET", "repl-diskless-sync", "no")
	do(t, primary, "CONFIG", "SET", "repl-ping-replica-period", "3600")

	follower = startWith(t, memberOptions(t.TempDir()))
	follow(t, follower, primary)
	return primary, follower
}

// requireIntact checks a server that has just started, and that it keeps a later write through a crash.
func requireIntact(t *testing.T, p *Process, count int) {
	t.Helper()
	info := do(t, p, "INFO")
	if status := parseAOFStatus(info); !status.writing || status.rewriting {
		t.Errorf("the append-only file is not on: %+v", status)
	}
	for _, prefix := range []string{resumePrefix, dumpFile, "temp-"} {
		if exists(p.dir, prefix) {
			t.Errorf("%s is left", prefix)
		}
	}

	do(t, p, "CONFIG", "SET", "appendfsync", "always")
	do(t, p, "REPLICAOF", "NO", "ONE")
	do(t, p, "INCR", "count")
	Kill(p.dir)
	p.Stop(t.Context())
	if got := do(t, startWith(t, p.opt), "GET", "count"); got != strconv.Itoa(count+1) {
		t.Errorf("count is %s, want %d", got, count+1)
	}
}

func TestARestartedMemberCopiesOnlyWhatItMissed(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	eventually(t, "the received copy to be removed", func() bool { return !exists(b.dir, dumpFile) })

	detach(t, b)
	b.Stop(t.Context())
	do(t, a, "INCR", "count")
	b = startWith(t, b.opt)
	follow(t, b, a)
	if copies := redisconn.InfoNumber(do(t, a, "INFO"), "sync_full"); copies != 1 {
		t.Errorf("the follower took %d full copies, want only its first", copies)
	}

	detach(t, a)
	do(t, b, "REPLICAOF", "NO", "ONE")
	a.Stop(t.Context())
	do(t, b, "INCR", "count")
	a = startWith(t, a.opt)
	follow(t, a, b)
	if copies := redisconn.InfoNumber(do(t, b, "INFO"), "sync_full"); copies != 0 {
		t.Errorf("the former primary took %d full copies", copies)
	}
	requireIntact(t, a, 5)
}

// slowKeyDelay makes a snapshot last until the server is killed. It is in microseconds.
const slowKeyDelay = "600000000"

func TestAStopWithoutASnapshotLosesNothing(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*testing.T, *Process){
		"the limit ends the snapshot": func(t *testing.T, p *Process) {
			do(t, p, "CONFIG", "SET", "rdb-key-save-delay", slowKeyDelay)
			limit, end := context.WithCancel(t.Context())
			defer end()
			go p.Stop(limit)
			eventually(t, "the snapshot", func() bool { return exists(p.dir, fmt.Sprintf("temp-%d.rdb", p.PID())) })
		},
		"the snapshot cannot be written": func(t *testing.T, p *Process) {
			must(t, os.Mkdir(filepath.Join(p.dir, fmt.Sprintf("temp-%d.rdb", p.PID())), 0o700))
		},
		"the disk has no room": func(t *testing.T, p *Process) {
			p.Stop(t.Context())
			o := p.opt
			o.Room = func() (Room, bool) { return Room{Most: -1}, true }
			startWith(t, o).Stop(t.Context())
		},
		"it is not detached": func(t *testing.T, p *Process) { do(t, p, "REPLICAOF", "NO", "ONE") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary, p := startPair(t)
			detach(t, p)

			stop(t, p)
			p.Stop(t.Context())
			if exists(p.dir, resumePrefix) {
				t.Error("it has left a snapshot")
			}

			p = startWith(t, p.opt)
			if replicationID(t, p) == replicationID(t, primary) {
				t.Error("it has resumed")
			}
			requireIntact(t, p, 1)
		})
	}
}

// stoppedMember is the directory of a member that has saved its snapshot. Its methods are steps of a start.
type stoppedMember struct {
	*testing.T
	dir, snapshot string
}

func (m stoppedMember) claim() { must(m.T, os.Rename(m.snapshot, filepath.Join(m.dir, dumpFile))) }

// spawn starts a server that no korvet supervises.
func (m stoppedMember) spawn(resuming bool, more ...string) *child {
	p := &Process{dir: m.dir}
	binary, err := options(m.dir).Binary(m.Context())
	must(m.T, err)
	c, err := p.spawnOnPort(m.Context(), binary, resuming, more)
	must(m.T, err)
	m.Cleanup(c.kill)
	return c
}

func (m stoppedMember) load() *child {
	m.claim()
	return m.spawn(true, "--appendonly", "no", "--replicaof", "127.0.0.1", "0")
}

func (m stoppedMember) send(c *child, command ...string) {
	_, err := call(m.Context(), c.dir, command...)
	must(m.T, err)
}

func TestAnInterruptedResumeLosesNothing(t *testing.T) {
	t.Parallel()
	primary, template := startPair(t)
	detach(t, template)
	template.Stop(t.Context())

	for name, c := range map[string]struct {
		before         func(stoppedMember)
		writes         int
		alone, resumed bool
	}{
		"nothing happens":        {resumed: true, before: func(stoppedMember) {}},
		"it is opened alone":     {alone: true, before: func(stoppedMember) {}},
		"a crash at a rename":    {before: stoppedMember.claim},
		"a crash after loading":  {before: func(m stoppedMember) { m.load().kill() }},
		"only korvet dies there": {resumed: true, before: func(m stoppedMember) { m.load() }},
		"a crash in the rewrite": {before: func(m stoppedMember) {
			c := m.load()
			m.send(c, "CONFIG", "SET", "rdb-key-save-delay", slowKeyDelay)
			m.send(c, "CONFIG", "SET", "appendonly", "yes")
			eventually(m.T, "the rewrite", func() bool { return exists(m.dir, "temp-rewriteaof-") })
			c.kill()
		}},
		"only korvet dies in the rewrite": {resumed: true, before: func(m stoppedMember) {
			m.send(m.load(), "CONFIG", "SET", "appendonly", "yes")
		}},
		"a crash after the rewrite": {before: func(m stoppedMember) {
			c := m.load()
			must(m.T, c.enableAOF(m.Context()))
			c.kill()
		}},
		"the rewrite fails": {before: func(m stoppedMember) {
			c := m.load()
			m.send(c, "CONFIG", "SET", "rdb-key-save-delay", slowKeyDelay)
			m.send(c, "CONFIG", "SET", "appendonly", "yes")
			eventually(m.T, "the rewrite", func() bool { return exists(m.dir, "temp-rewriteaof-") })

			var fork int
			_, err := fmt.Sscanf(filepath.Base(filesWithPrefix(m.dir, "temp-rewriteaof-")[0]), "temp-rewriteaof-%d", &fork)
			must(m.T, err)
			must(m.T, syscall.Kill(fork, syscall.SIGKILL))
		}},
		"the snapshot is damaged": {before: func(m stoppedMember) { must(m.T, os.Truncate(m.snapshot, 50)) }},
		"the snapshot vanishes": {before: func(m stoppedMember) {
			must(m.T, os.Remove(m.snapshot))
			m.spawn(true, "--appendonly", "no", "--replicaof", "127.0.0.1", "0")
		}},
		"an older korvet has written since": {writes: 1, before: func(m stoppedMember) {
			c := m.spawn(false)
			m.send(c, "INCR", "count")
			c.terminate(m.Context())
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := copyMember(t, template.dir)
			c.before(m)

			o := options(m.dir)
			o.Detached = !c.alone
			p := startWith(t, o)
			if resumed := replicationID(t, p) == replicationID(t, primary); resumed != c.resumed {
				t.Errorf("resumed %v", resumed)
			}
			requireIntact(t, p, 1+c.writes)
		})
	}
}

// copyMember copies a stopped member's directory, without its port, and keeps its snapshot valid.
func copyMember(t *testing.T, from string) stoppedMember {
	dir, err := prepare(t.TempDir())
	must(t, err)
	must(t, os.CopyFS(dir, os.DirFS(from)))
	must(t, os.Remove(filepath.Join(dir, stateFile)))

	original, err := resumePath(from)
	must(t, err)
	snapshot, err := resumePath(dir)
	must(t, err)
	must(t, os.Rename(filepath.Join(dir, filepath.Base(original)), snapshot))
	return stoppedMember{T: t, dir: dir, snapshot: snapshot}
}
