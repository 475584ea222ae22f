package crash

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/google/uuid"
)

// maxStarts is how many starts a journal keeps.
const maxStarts = 1000

// Journal is the path of a file on a broker's machine. It lists the boot ids of the processes that have registered with
// one Redis, oldest first. Redis cannot show that it has lost a registration, as it does in a power failure just after a
// broker's start, or for minutes afterwards if it has only snapshots.
type Journal string

// Add returns once a start is on disk.
func (j Journal) Add(boot uuid.UUID) error {
	starts := append(j.read(), boot)
	var content []byte
	for _, start := range starts[max(0, len(starts)-maxStarts):] {
		content = fmt.Appendln(content, start)
	}

	// The file is overwritten instead of truncated, so that a crash leaves the earlier starts.
	f, err := os.OpenFile(string(j), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Truncate(int64(len(content))), f.Sync(), f.Close())
}

// FirstAfter returns the first of the starts that have followed a known one.
func (j Journal) FirstAfter(known uuid.UUID) (_ uuid.UUID, found bool) {
	// The search goes back from the end, because boot ids rise only as long as Redis remembers them. A start that was
	// forgotten and reported can have a higher id than its successors, if Redis came back with a clock that is behind.
	starts := j.read()
	first := len(starts)
	for first > 0 && compareBoots(starts[first-1], known) > 0 {
		first--
	}

	if first == len(starts) {
		return uuid.Nil, false
	}
	return starts[first], true
}

// compareBoots orders the boot ids of one broker by their starts.
func compareBoots(a, b uuid.UUID) int { return bytes.Compare(a[:], b[:]) }

// read skips damaged lines, and takes a missing file for an empty one.
func (j Journal) read() (starts []uuid.UUID) {
	content, _ := os.ReadFile(string(j))
	for line := range strings.FieldsSeq(string(content)) {
		if boot, err := uuid.Parse(line); err == nil {
			starts = append(starts, boot)
		}
	}
	return starts
}
