//go:build !linux

package redisproc

import "golang.org/x/sys/unix"

// Mount returns a name that changes with each boot, before which the kernel may have dropped the files' unsynced writes.
func (f *Files) Mount() string {
	boot, _ := unix.Sysctl("kern.bootsessionuuid") // Without it, no boot is noticed.
	return boot
}
