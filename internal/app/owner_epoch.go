package app

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// epochPrefix begins the last line of a lock file.
const epochPrefix = "epoch="

// savedEpoch implements partition.EpochMemory in a lock file. It does not sync the file: by the time a machine has
// rebooted, the clock has passed the saved epoch.
type savedEpoch struct {
	file      io.WriterAt
	position  int64
	inherited int32

	unsaved atomic.Int32 // 0 unless a write is waiting
	writing sync.Mutex
}

// splitEpoch separates the lines of a lock file into the owners and the highest epoch.
func splitEpoch(lines []string) (owners []string, highest int32) {
	for _, line := range lines {
		number, isEpoch := strings.CutPrefix(line, epochPrefix)
		if !isEpoch {
			owners = append(owners, line)
			continue
		}
		epoch, err := strconv.ParseInt(number, 10, 32)
		if err == nil {
			highest = max(highest, int32(epoch))
		}
	}
	return owners, highest
}

func epochLine(epoch int32) string { return fmt.Sprintf("%s%d\n", epochPrefix, epoch) }

func (s *savedEpoch) InheritedEpoch() int32 { return s.inherited }

// SaveEpoch writes in the background, so that a disk that hangs stops no partition.
func (s *savedEpoch) SaveEpoch(epoch int32) {
	waiting := s.unsaved.Swap(epoch) != 0
	if !waiting {
		go s.write()
	}
}

func (s *savedEpoch) write() {
	s.writing.Lock()
	defer s.writing.Unlock()
	line := epochLine(s.unsaved.Swap(0))
	_, _ = s.file.WriteAt([]byte(line), s.position) // after a failure, the next process relies on the clock alone
}
