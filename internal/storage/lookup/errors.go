package lookup

import (
	"errors"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

var (
	// ErrNotCompacted means that the topic's cleanup.policy lacks compact.
	ErrNotCompacted = errors.New("the topic is not compacted")
	// ErrTooLarge means that several records together exceed Settings.MaxResultBytes.
	ErrTooLarge = errors.New("the records are too large for one response")

	// errUnsettled means that the logs, the table and the topic's settings do not fit together at this moment.
	errUnsettled = errors.New("the log is changing")
	// errRepeat means that a refresh has made progress, and needs another attempt at once.
	errRepeat = errors.New("the refresh is incomplete")
)

// mayPass reports whether a look-up that failed with err may succeed within seconds.
func mayPass(err error) bool {
	for _, passing := range []error{
		errUnsettled, redisio.ErrUnavailable, redisio.ErrReplicasBehind,
		stored.ErrSegmentMissing, l0.ErrMissing, // The records have been copied to the table.
		objstore.ErrNotFound, // A merge has replaced the file.
		chain.ErrNoTable,     // The table is being deleted with its topic.
	} {
		if errors.Is(err, passing) {
			return true
		}
	}
	return false
}
