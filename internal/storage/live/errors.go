package live

import (
	"errors"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

var (
	errTooLarge = errors.New("its uncopied records exceed korvet.storage.remote.catalog.live-max-bytes, or their " +
		"keys the memory for them")
	errCopying = errors.New("its records arrive as fast as they are copied, and the storage worker has not " +
		"reached those from before the query yet")
	errCopyDisabled = errors.New("remote.log.copy.disable is set")
	errCompacting   = errors.New("rows from before the topic was compacted are still being compacted")
	errDiskLow      = errors.New("the disk of the data directory is almost full")
	// errUnsettled means that the log and the table do not fit together at this moment.
	errUnsettled    = errors.New("the log is changing")
	errNotLocal     = errors.New("are neither in the table nor in Redis")
	errStillReading = errors.New("its uncopied records are still being read")
	errBusy         = errors.New("too many requests for live tables are waiting: poll less often, or use more brokers")
)

// leftRedis reports whether err means that a copy has replaced some records since the table was read.
func leftRedis(err error) bool {
	return errors.Is(err, errNotLocal) || errors.Is(err, stored.ErrSegmentMissing) || errors.Is(err, l0.ErrMissing)
}

// mayPass reports whether a load that failed with err may succeed within seconds.
func mayPass(err error) bool {
	if errors.Is(err, errCopyDisabled) {
		return false
	}
	for _, passing := range []error{
		errTooLarge, errCopying, errCompacting, errUnsettled, redisio.ErrUnavailable, redisio.ErrReplicasBehind,
		chain.ErrConflict,    // other commits came before that of new columns
		objstore.ErrNotFound, // a merge has replaced the file
	} {
		if errors.Is(err, passing) {
			return true
		}
	}
	return leftRedis(err)
}

// resultOf returns the label of a load's outcome.
func resultOf(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, errTooLarge), errors.Is(err, errCopying):
		return "too_large"
	case errors.Is(err, errCompacting):
		return "compacting"
	case errors.Is(err, errDiskLow):
		return "disk_low"
	case errors.Is(err, errUnsettled), errors.Is(err, redisio.ErrReplicasBehind):
		return "unsettled"
	}
	return "failed"
}
