package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// machineFiles matches a pattern in the directory of the demo's machines.
func (h home) machineFiles(pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(h.dir, "demo", "machines-*", pattern)) // the patterns are valid
	return paths
}

// machinePIDs returns the process ids of the three brokers, and then of their Redis servers.
func (h home) machinePIDs() (pids []int) {
	h.t.Helper()
	for _, path := range append(h.machineFiles("*/korvet.lock"), h.machineFiles("*/redis.json")...) {
		content, _ := os.ReadFile(path) // the count is checked below
		if found := regexp.MustCompile(`(?:^|"pid":)(\d+)`).FindSubmatch(content); found != nil {
			pid, _ := strconv.Atoi(string(found[1]))
			pids = append(pids, pid)
		}
	}
	if len(pids) != 6 {
		h.t.Fatalf("found the processes %v", pids)
	}
	return pids
}

func living(pids []int) (alive []int) {
	for _, pid := range pids {
		if !gone(pid) {
			alive = append(alive, pid)
		}
	}
	return alive
}

func TestDemoKillsMachinesAndReadsEveryAcknowledgedRecord(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	h := newHome(t)
	r := h.start(h.demo("--machines", "3")...)
	r.says("(primary) and its Redis")
	pids := h.machinePIDs()
	if alive := living(pids); len(alive) != 4 {
		t.Errorf("%v of %v run after a kill", alive, pids)
	}
	r.says("has caught up")
	r.says("(follower) and its Redis")
	pids = append(pids, h.machinePIDs()...)
	code := r.interrupt(syscall.SIGINT)
	summary := regexp.MustCompile(`([1-9]\d*) records were acknowledged, and (\d+) of them were read; ` +
		`machines killed: 2, of which primaries: 1`).FindStringSubmatch(r.out.String())
	if code != exitOK || summary == nil || summary[1] != summary[2] {
		t.Errorf("exit %d, said %s", code, r.out)
	}
	if !regexp.MustCompile(`roles=\S*(killed\S*primary|primary\S*killed)`).MatchString(r.out.String()) {
		t.Errorf("no primary was shown beside a killed machine: %s", r.out)
	}
	if alive, files := living(pids), h.machineFiles("*"); len(alive) > 0 || len(files) > 0 {
		t.Errorf("the processes %v and the files %v are left", alive, files)
	}
}

func TestDemoMachinesStopWhenTheDemoIsKilled(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	h := newHome(t)
	r := h.start(h.demo("--machines", "3")...)
	r.says("primary")
	pids := h.machinePIDs()
	r.interrupt(syscall.SIGKILL)
	eventually(t, "the machines to stop:\n", r.out, func() bool { return len(living(pids)) == 0 })
}

func TestDemoEndsWhenAMachineStopsUnasked(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	h := newHome(t)
	r := h.start(h.demo("--machines", "3")...)
	r.says("primary")
	pids := h.machinePIDs()
	if err := syscall.Kill(pids[1], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	r.says("machine 1 has stopped: signal: killed")
	<-r.done
	if alive := living(pids); len(alive) > 0 || r.cmd.ProcessState.ExitCode() != exitError || len(h.machineFiles("*.log")) != 3 {
		t.Errorf("%v, left the processes %v, and said %s", r.cmd.ProcessState, alive, r.out)
	}
}

func TestDemoRefusesMachinesThatCannotWork(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	redis := redistest.Start(t) // something that listens
	_, port, _ := strings.Cut(redis.Addr(), ":")
	for want, args := range map[string][]string{
		"must be 1, 3, 5 or 7":            {"--machines", "2"},
		"cannot be used with --redis-uri": {"--machines", "3", "--redis-uri", redis.URI()},
		"3 ports from --http-port on":     {"--machines", "3", "--http-port", port},
	} {
		if code, _, stderr := h.run(h.demo(args...)...); code == exitOK || !strings.Contains(stderr, want) {
			t.Errorf("%v: exit %d, said %s", args, code, stderr)
		}
	}
}
