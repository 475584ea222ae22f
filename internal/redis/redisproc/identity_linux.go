package redisproc

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// fileIdentity returns a name that a copy of a file does not share. File systems reuse inode numbers, so it includes
// the time of creation where they keep that.
func fileIdentity(path string) string {
	var file unix.Statx_t
	_ = unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &file) // Copies then go unnoticed.
	return fmt.Sprintf("%d-%d.%d", file.Ino, file.Btime.Sec, file.Btime.Nsec)
}
