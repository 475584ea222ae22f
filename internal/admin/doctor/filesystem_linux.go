package doctor

import "golang.org/x/sys/unix"

// unsuitableFileSystem names a directory's file system unless it suits Redis's files. A volatile one does not outlast the
// machine or the container.
func unsuitableFileSystem(dir string) (kind string, volatile bool) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil { // The check of the disk reports it.
		return "", false
	}

	switch uint32(fs.Type) {
	case unix.TMPFS_MAGIC, unix.RAMFS_MAGIC:
		return "a file system in memory", true
	case unix.OVERLAYFS_SUPER_MAGIC:
		return "a container's own layer", true
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC:
		return "a network file system", false
	}
	return "", false
}
