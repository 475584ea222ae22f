package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// job is one process of a test binary.
type job struct {
	selection
	test string   // a top-level test, or empty for all tests of the package
	env  []string // what the variant adds to the environment
}

// String names the job, such as "test/faults TestSoak" or "internal/metadata (race)".
func (j job) String() string {
	name := strings.TrimSpace(j.pkg + " " + j.test)
	if j.variant.name == "" {
		return name
	}
	return name + " (" + j.variant.name + ")"
}

func (j job) logFile() string {
	name := strings.NewReplacer("/", "-", " ", ".", "(", "", ")", "").Replace(j.String())
	return filepath.Join(binaries, "logs", name+".log")
}

// withoutNetwork runs its arguments in a new network namespace that has only the loopback device.
var withoutNetwork = []string{"unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "-"}

func (j job) run(ctx context.Context, offline bool) outcome {
	binary, err := filepath.Abs(j.binary().path())
	if err != nil {
		return outcome{err: err}
	}
	if err := os.MkdirAll(filepath.Dir(j.logFile()), 0o755); err != nil {
		return outcome{err: err}
	}
	output, err := os.Create(j.logFile())
	if err != nil {
		return outcome{err: fmt.Errorf("create log: %w", err)}
	}
	defer func() { _ = output.Close() }()

	command := append([]string{binary}, j.arguments()...)
	if offline {
		command = slices.Concat(withoutNetwork, command)
	}

	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	// Linux shares the processors equally among sessions, so a test with many busy threads cannot starve one that waits.
	// A session gets no signals from the terminal, so the runner passes them on.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.Dir = j.pkg
	cmd.Env = append(cmd.Environ(), j.env...)
	cmd.Stdout = output
	cmd.Stderr = output
	return runGuarded(cmd)
}

func (j job) arguments() []string {
	args := []string{"-test.v", "-test.paniconexit0", "-test.timeout=30m"}
	if j.test != "" {
		args = append(args, "-test.run=^"+j.test+"$")
	}
	if j.variant.short {
		args = append(args, "-test.short")
	}
	return args
}
