//go:build !linux

package confine

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// Check returns why this system cannot enforce a whole policy.
func Check() error { return errors.New("only Linux can confine a query") }

// Memory returns 0, because it is known only on Linux.
func Memory(int) int64 { return 0 }

// CPU returns 0, because it is known only on Linux.
func CPU(int) time.Duration { return 0 }

func executable() (string, error)           { return os.Executable() }
func childAttributes() *syscall.SysProcAttr { return nil }
func (Policy) restrict() error              { return nil }

// WidenPipe does nothing, because only Linux can.
func WidenPipe(*os.File) {}
