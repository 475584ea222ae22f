package stored

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Resolver turns the references of the shared layout into their batches. Every reader of a log uses it, and differs
// only in its Source. It is not safe for concurrent use.
type Resolver struct {
	Source l0ref.Source
	// MaxBytes bounds the batches that are requested together, unless the first is larger. With 0, each batch is
	// requested alone.
	MaxBytes int64
	// LeaderEpoch, if set, returns the leader epoch to stamp on the batch at an offset.
	LeaderEpoch func(offset int64) int32

	refs []l0ref.Ref // reused between calls
}

// Resolve turns the first references among entries into batch entries, in place. It resolves at least one, if there is
// any, or returns the Source's error. It returns how many entries precede the first reference that is left.
func (r *Resolver) Resolve(ctx context.Context, entries []redisstream.Entry) (ready int, err error) {
	r.collectRefs(entries)
	if len(r.refs) == 0 {
		return len(entries), nil
	}

	batches, err := r.Source.Read(ctx, r.refs)
	if err != nil {
		return 0, err
	}

	for i := range entries {
		e := &entries[i]
		if e.Kind != redisstream.RefEntry {
			continue
		}
		if len(batches) == 0 {
			return i, nil
		}

		// A batch is uploaded before it has a place in the log, so its offset and leader epoch are filled in here.
		e.Resolve(batches[0], r.leaderEpoch(e.FirstOffset))
		batches = batches[1:]
	}
	return len(entries), nil
}

// collectRefs sets r.refs to the first references among entries, up to MaxBytes.
func (r *Resolver) collectRefs(entries []redisstream.Entry) {
	r.refs = r.refs[:0]
	var bytes int64
	for i := range entries {
		e := &entries[i]
		if e.Kind != redisstream.RefEntry {
			continue
		}

		bytes += e.Ref.Length
		if len(r.refs) > 0 && bytes > r.MaxBytes {
			return
		}
		r.refs = append(r.refs, e.Ref)
	}
}

func (r *Resolver) leaderEpoch(offset int64) int32 {
	if r.LeaderEpoch == nil {
		return 0
	}
	return r.LeaderEpoch(offset)
}

// UnresolvedError reports a reference whose batch a Reader could not get.
type UnresolvedError struct {
	Offset int64 // of the batch's first record
	Err    error // from the Source
}

func (e *UnresolvedError) Error() string { return fmt.Sprintf("offset %d: %v", e.Offset, e.Err) }

func (e *UnresolvedError) Unwrap() error { return e.Err }
