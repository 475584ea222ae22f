package redisproc

import (
	"os"

	"golang.org/x/sys/unix"
)

const canWriteBack = true

// startWriteback does not wait for the disk, and so does not take a write error from the server's next sync. It opens
// the file each time, because an open one would keep its space and its records after a rewrite.
func startWriteback(path string, offset, bytes int64) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	defer f.Close()

	_ = unix.SyncFileRange(int(f.Fd()), offset, bytes, unix.SYNC_FILE_RANGE_WRITE)
}
