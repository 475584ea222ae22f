package migrate

import (
	"errors"
	"time"
)

// ErrCutOver is returned by operations that are not possible after the cutover.
var ErrCutOver = errors.New("it has been cut over")

// CutoverOptions configure a cutover.
type CutoverOptions struct {
	Quiet      time.Duration // how long the source must be idle
	Timeout    time.Duration // how long to wait for that
	SkipActive bool          // skip groups that have members
	Ready      func()        // called once the existing records are copied and verified, so producers can stop
}
