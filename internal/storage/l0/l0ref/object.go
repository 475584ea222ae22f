package l0ref

import (
	"fmt"
	"strconv"
	"time"
)

// UploadEpoch identifies a period of uploads by its deadline, in Unix seconds on Redis's clock. Processes with
// different epoch settings therefore agree on when a folder stops gaining references.
type UploadEpoch uint32

// UploadEpochAt returns the upload epoch of an upload at nowMs. Its deadline is one length after its end. Lengths count
// in whole seconds.
func UploadEpochAt(nowMs uint64, length time.Duration) UploadEpoch {
	seconds := uint64(max(length/time.Second, 1))
	return UploadEpoch((nowMs/1000/seconds + 2) * seconds)
}

// Deadline returns a time, in ms, above the append time of every reference to the upload epoch's objects.
func (e UploadEpoch) Deadline() uint64 { return uint64(e) * 1000 }

// Folder returns the name of the folder that holds the upload epoch's objects.
func (e UploadEpoch) Folder() string { return fmt.Sprintf("%010d", uint32(e)) }

// ParseFolder is the inverse of UploadEpoch.Folder. It reports false for any other name.
func ParseFolder(name string) (UploadEpoch, bool) {
	n, err := strconv.ParseUint(name, 10, 32)
	return UploadEpoch(n), err == nil && UploadEpoch(n).Folder() == name
}

// Object identifies an L0 object. It can be a map key.
type Object struct {
	UploadEpoch UploadEpoch
	ID          uint64 // rises with each object of one writer
	Size        int64  // bytes
}

// Name returns the object's path below the L0 folder.
func (o Object) Name() string { return fmt.Sprintf("%s/%016x.l0", o.UploadEpoch.Folder(), o.ID) }
