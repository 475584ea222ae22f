package remote

import "github.com/korvet-io/korvet/internal/storage/partition"

// Version implements partition.Remote. It is the time at which the cached snapshot began to load.
func (r *Reader) Version(ref partition.Ref, end int64) (version int64, ok bool) {
	x, err := r.index(ref.ID)
	if err != nil {
		return 0, false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current == nil || x.now()-x.current.at >= r.Stale {
		return 0, false
	}
	if x.current.predates(ref.Partition, end) && !x.failing {
		return 0, false
	}
	return int64(x.current.at), true
}
