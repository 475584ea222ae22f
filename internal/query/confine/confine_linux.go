package confine

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	seccomp "github.com/elastic/go-seccomp-bpf"
	"github.com/landlock-lsm/go-landlock/landlock"
	ll "github.com/landlock-lsm/go-landlock/landlock/syscall"
	"golang.org/x/sys/unix"
)

// networkABI is the first version of Landlock that restricts TCP.
const networkABI = 4

// Check returns why this system cannot enforce a whole policy, or nil.
func Check() error {
	switch version, err := ll.LandlockGetABIVersion(); {
	case err != nil:
		return fmt.Errorf("the kernel's Landlock, which confines a query, is off or blocked (%w)", err)
	case version < networkABI:
		return errors.New("only Linux 6.7 and later can confine a query's connections")
	case !seccomp.Supported():
		return errors.New("the kernel's seccomp, which confines a query, is off or blocked")
	}
	return nil
}

// Memory returns the bytes of a process's resident memory that no file backs, or 0 if it has ended.
func Memory(pid int) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	var size, resident, shared int64
	_, _ = fmt.Sscan(string(text), &size, &resident, &shared)
	return (resident - shared) * int64(os.Getpagesize())
}

// CPU returns the processor time that a process has used, or 0 if it has ended.
func CPU(pid int) time.Duration {
	// The kernel's number for a process's clock, as clock_getcpuclockid(3) computes it.
	const scheduledTime = 2
	clock := int32(^pid<<3 | scheduledTime)

	var used unix.Timespec
	_ = unix.ClockGettime(clock, &used)
	return time.Duration(used.Nano())
}

// executable also works after an upgrade has replaced the file.
func executable() (string, error) { return "/proc/self/exe", nil }

func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// restrict confines the calling thread.
func (p Policy) restrict() error {
	err := errors.Join(
		os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0),
		unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}), // A core dump would hold users' records.
		// Only the first thread has the signal from childAttributes, and this may be another one.
		unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0),
		seccomp.SetNoNewPrivs(),
	)
	if err != nil {
		return fmt.Errorf("limit process: %w", err)
	}

	if err := p.restrictFilesAndPorts(); err != nil {
		return fmt.Errorf("apply Landlock rules: %w", err)
	}
	if err := restrictSystemCalls(); err != nil {
		return fmt.Errorf("filter system calls: %w", err)
	}
	return nil
}

func (p Policy) restrictFilesAndPorts() error {
	rules := []landlock.Rule{
		landlock.ROFiles(p.Program),
		landlock.RODirs(p.Folders...),
		landlock.RODirs("/lib", "/lib64", "/usr/lib", "/usr/lib64").IgnoreIfMissing(),
		landlock.ROFiles("/etc/ld.so.cache", "/dev/null", "/dev/urandom").IgnoreIfMissing(),
		// These tell a program how many cores and how much memory it has.
		landlock.ROFiles("/proc/self", "/sys/fs/cgroup", "/sys/devices/system/cpu").IgnoreIfMissing(),
		landlock.ConnectTCP(p.Port),
	}
	if p.Scratch != "" {
		const useFiles = ll.AccessFSReadDir | ll.AccessFSMakeReg | ll.AccessFSRemoveFile |
			ll.AccessFSReadFile | ll.AccessFSWriteFile | ll.AccessFSTruncate
		rules = append(rules, landlock.PathAccess(useFiles, p.Scratch))
	}

	ruleset, flags, err := landlock.V6.BestEffort().NewRulesetFD(rules...)
	if err != nil || ruleset < 0 { // Without Landlock there is no ruleset.
		return err
	}

	defer syscall.Close(ruleset)
	return ll.LandlockRestrictSelf(ruleset, flags)
}

// WidenPipe lets a child write 1 MiB ahead of its reader. With the usual 64 KiB, the two often wait for each other.
func WidenPipe(pipe *os.File) {
	_, _ = unix.FcntlInt(pipe.Fd(), unix.F_SETPIPE_SZ, 1<<20) // The user's pipes may have reached their limit.
}
