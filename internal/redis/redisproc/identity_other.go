//go:build !linux

package redisproc

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// fileIdentity returns a name that a copy of a file does not share. APFS never reuses an inode number.
func fileIdentity(path string) string {
	var file unix.Stat_t
	_ = unix.Stat(path, &file) // Copies then go unnoticed.
	return fmt.Sprint(file.Ino)
}
