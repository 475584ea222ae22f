package redistest

import (
	"os"
	"syscall"
)

// dieWithParent makes the kernel kill the server when the test process dies for any reason.
func dieWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

// kill also ends the server's fork, which would go on writing files. They may have ended by themselves.
func kill(server *os.Process) { _ = syscall.Kill(-server.Pid, syscall.SIGKILL) }
