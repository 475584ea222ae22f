package confine

import (
	"slices"
	"strings"

	seccomp "github.com/elastic/go-seccomp-bpf"
	"github.com/elastic/go-seccomp-bpf/arch"
	"golang.org/x/sys/unix"
)

// harmless lists the system calls that concern only the process itself, or that Landlock checks.
const harmless = `
	access faccessat faccessat2 open openat close read readv pread64 write writev lseek fcntl dup dup2 dup3
	stat lstat fstat fstatat newfstatat statx readlink readlinkat getdents64 getcwd
	pwrite64 ftruncate unlink unlinkat fstatfs statfs
	brk mmap mremap munmap mprotect madvise
	connect recvfrom shutdown getsockname getpeername getsockopt setsockopt
	poll ppoll select pselect6 epoll_create1 epoll_ctl epoll_wait epoll_pwait eventfd2 pipe pipe2
	futex set_robust_list set_tid_address rseq arch_prctl sched_yield sched_getaffinity getcpu
	rt_sigaction rt_sigprocmask rt_sigreturn sigaltstack restart_syscall
	clock_gettime clock_getres clock_nanosleep nanosleep gettimeofday time
	getpid getppid gettid getuid geteuid getgid getegid getrandom getrlimit getrusage sysinfo uname
	execve exit exit_group`

// restrictSystemCalls closes what Landlock leaves open on some kernels: UDP, Unix sockets such as that of Redis, signals,
// new processes, and changes to files' modes.
func restrictSystemCalls() error {
	if !seccomp.Supported() {
		return nil
	}
	native, err := arch.GetInfo("")
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(strings.Fields(harmless), func(name string) bool {
		_, exists := native.SyscallNames[name]
		return !exists
	})

	return seccomp.LoadFilter(seccomp.Filter{Policy: seccomp.Policy{
		DefaultAction: seccomp.ActionErrno,
		Syscalls: []seccomp.SyscallGroup{
			{Action: seccomp.ActionAllow, Names: names},
			// A filter cannot read the flags of clone3. After this error, the C library calls clone.
			{Action: seccomp.ActionErrno | seccomp.Action(unix.ENOSYS), Names: []string{"clone3"}},
			{Action: seccomp.ActionAllow, NamesWithCondtions: harmlessWithArguments()},
		},
	}})
}

func harmlessWithArguments() []seccomp.NameWithConditions {
	call := func(name string, all ...seccomp.Condition) seccomp.NameWithConditions {
		return seccomp.NameWithConditions{Name: name, Conditions: all}
	}
	argument := func(i uint32, op seccomp.Operation, value uint64) seccomp.Condition {
		return seccomp.Condition{Argument: i, Operation: op, Value: value}
	}

	const socketTypeBits = 0xf
	internet := argument(0, seccomp.Equal, unix.AF_INET)
	stream := argument(1, seccomp.BitsNotSet, socketTypeBits&^unix.SOCK_STREAM)
	return []seccomp.NameWithConditions{
		call("socket", internet, stream, argument(2, seccomp.Equal, unix.IPPROTO_TCP)),
		call("socket", internet, stream, argument(2, seccomp.Equal, 0)),
		call("sendto", argument(3, seccomp.BitsNotSet, unix.MSG_FASTOPEN)), // That flag would connect past Landlock.
		call("clone", argument(0, seccomp.BitsSet, unix.CLONE_THREAD)),
		call("prlimit64", argument(0, seccomp.Equal, 0)), // 0 is the calling process.
	}
}
