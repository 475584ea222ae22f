package redisproc

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// dumpFile is where Redis saves a snapshot, and where it leaves the copy that it has received from a primary.
const dumpFile = "dump.rdb"

// removeLeftovers removes the files of interrupted copies, snapshots and rewrites, which Redis never reads or removes.
// No server may be running in the directory.
func (p *Process) removeLeftovers() {
	patterns := []string{"temp-[0-9]*.rdb", "temp-rewriteaof-*.aof", aofDir + "/temp-*"}
	if p.opt.Detached { // On a single machine, only its operator can have made this file.
		patterns = append(patterns, dumpFile)
	}

	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(p.dir), pattern) // The patterns are valid.
		for _, name := range names {
			if err := os.Remove(filepath.Join(p.dir, name)); err == nil {
				p.opt.Log.Debug("removed a file that the child Redis had left behind", "file", name)
			}
		}
	}
}

// statDump describes the directory's dumpFile, or returns nil if there is none.
func statDump(dir string) fs.FileInfo {
	file, _ := os.Stat(filepath.Join(dir, dumpFile))
	return file
}

// removeReceivedCopy removes a full copy that Redis has loaded. It keeps the result of a BGSAVE. before is the file as it
// was before Redis was asked for info, which says nothing about a file that has appeared since.
func removeReceivedCopy(dir string, before fs.FileInfo, info string) {
	file := statDump(dir)
	if !os.SameFile(before, file) { // also if either is nil
		return
	}

	status := parseAOFStatus(info)
	hasSaved := redisconn.InfoNumber(info, "rdb_last_bgsave_time_sec") >= 0
	savedHere := hasSaved && file.ModTime().Unix() <= redisconn.InfoNumber(info, "rdb_last_save_time")
	if !status.receiving && !status.saving && !savedHere {
		_ = os.Remove(filepath.Join(dir, dumpFile)) // The next check tries again.
	}
}
