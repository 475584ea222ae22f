package doctor

import "golang.org/x/sys/unix"

// unsuitableFileSystem names a directory's file system unless it suits Redis's files. A volatile one does not outlast the
// machine.
func unsuitableFileSystem(dir string) (kind string, volatile bool) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil { // The check of the disk reports it.
		return "", false
	}

	switch {
	case unix.ByteSliceToString(fs.Fstypename[:]) == "tmpfs":
		return "a file system in memory", true
	case fs.Flags&unix.MNT_LOCAL == 0:
		return "a network file system", false
	}
	return "", false
}
