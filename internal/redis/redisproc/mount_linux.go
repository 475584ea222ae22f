package redisproc

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Mount returns a name that changes whenever the kernel may have dropped the files' unsynced writes: with each boot, and
// when their disk is mounted again.
//
// A mount id would also change with each start of a container or a sandboxed service. The inode of the file system's
// folder in /sys/fs does not. Where there is no such folder, as for btrfs and ZFS, only boots count.
func (f *Files) Mount() string {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // Each part that cannot be read stays empty.

	var dir, fileSystem unix.Stat_t
	_ = unix.Stat(f.dir, &dir)
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(dir.Dev), unix.Minor(dir.Dev)))
	if err == nil {
		for _, kind := range []string{"ext4", "xfs", "f2fs"} {
			_ = unix.Stat(filepath.Join("/sys/fs", kind, filepath.Base(device)), &fileSystem)
		}
	}
	return fmt.Sprint(string(boot), fileSystem.Ino)
}
