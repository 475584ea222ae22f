//go:build !linux

package redistest

import (
	"os"
	"syscall"
)

// dieWithParent is not supported on this system, so a killed test process leaves its server running.
func dieWithParent() *syscall.SysProcAttr { return nil }

// kill ends a server, which may have ended by itself.
func kill(server *os.Process) { _ = server.Kill() }
