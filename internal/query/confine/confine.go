// Package confine runs a program that executes untrusted input. The kernel keeps it from files, sockets and other
// processes. See docs/adr/sql-api.md.
//
// Go cannot run code between fork and exec. So the child first runs this executable, which restricts itself and then
// becomes the program.
package confine

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
)

const (
	// childFlag is a flag, so that an executable which does not call Enter fails at once.
	childFlag = "--confined-child"
	// niceness gives the child a tenth of a busy core. The lowest priority would starve it on a loaded machine.
	niceness = 10
)

// Policy is all that a program may use, besides the system's libraries and its standard streams.
type Policy struct {
	Program string   // an absolute path
	Folders []string // to read
	Scratch string   // a folder in which to create, write and delete files; may be empty
	Port    uint16   // to connect to, with TCP
}

// Command returns a command that runs the program under as much of the policy as the system supports; see Check. It
// has no environment and a low priority. On Linux, it is killed first when memory runs out, and also when the thread
// that has started it ends.
func (p Policy) Command(args ...string) (*exec.Cmd, error) {
	self, err := executable()
	if err != nil {
		return nil, fmt.Errorf("find own executable: %w", err)
	}
	encoded, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("encode policy: %w", err)
	}

	cmd := exec.Command(self, append([]string{childFlag, string(encoded)}, args...)...)
	cmd.Env = []string{}
	cmd.SysProcAttr = childAttributes()
	return cmd, nil
}

// Enter must be the first call in main. In a process that Command has started, it does not return.
func Enter() {
	if len(os.Args) < 3 || os.Args[1] != childFlag {
		return
	}

	err := become(os.Args[2], os.Args[3:])
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// become returns only if it has failed.
func become(policy string, args []string) error {
	var p Policy
	if err := json.Unmarshal([]byte(policy), &p); err != nil {
		return fmt.Errorf("decode policy: %w", err)
	}

	// The restrictions belong to a thread, and exec keeps only the thread that calls it.
	runtime.LockOSThread()
	if err := dropDescriptors(); err != nil {
		return err
	}
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, niceness) // This fails if the priority is already lower.
	if err := p.restrict(); err != nil {
		return err
	}

	err := syscall.Exec(p.Program, append([]string{p.Program}, args...), nil)
	return fmt.Errorf("run %s: %w", p.Program, err)
}

// dropDescriptors makes exec close all but the standard streams. Go passes on those that the parent itself has inherited.
func dropDescriptors() error {
	open, err := os.ReadDir("/dev/fd")
	if err != nil {
		return fmt.Errorf("list descriptors: %w", err)
	}

	for _, entry := range open {
		if fd, _ := strconv.Atoi(entry.Name()); fd > syscall.Stderr {
			syscall.CloseOnExec(fd)
		}
	}
	return nil
}
