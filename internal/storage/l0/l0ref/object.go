package l0ref

import (
	"fmt"
	"strconv"
	"time"
)

// Epoch identifies a period of uploads by its deadline, in Unix seconds on Redis's clock. Processes with different
// epoch settings therefore agree on when a folder stops gaining references.
type Epoch uint32

// EpochAt returns the epoch of an upload at nowMs. Its deadline is one length after its end. Lengths count in whole
// seconds.
func EpochAt(nowMs uint64, length time.Duration) Epoch {
	seconds := uint64(max(length/time.Second, 1))
	return Epoch((nowMs/1000/seconds + 2) * seconds)
}

// Deadline returns a time, in ms, above the append time of every reference to the epoch's objects.
func (e Epoch) Deadline() uint64 { return uint64(e) * 1000 }

// Folder returns the name of the folder that holds the epoch's objects.
func (e Epoch) Folder() string { return fmt.Sprintf("%010d", uint32(e)) }

// ParseFolder is the inverse of Epoch.Folder. It reports false for any other name.
func ParseFolder(name string) (Epoch, bool) {
	n, err := strconv.ParseUint(name, 10, 32)
	return Epoch(n), err == nil && Epoch(n).Folder() == name
}

// Object identifies an L0 object. It can be a map key.
type Object struct {
	Epoch Epoch
	ID    uint64 // rises with each object of one writer
	Size  int64  // bytes
}

// Name returns the object's path below the L0 folder.
func (o Object) Name() string { return fmt.Sprintf("%s/%016x.l0", o.Epoch.Folder(), o.ID) }
