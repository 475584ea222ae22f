package partition

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Remote reads a partition's records from the remote tier. It is safe for concurrent use. Records that are not there any more
// (an engine deleted them) are passed over. Errors are of the kinds ErrRemote and ErrRemoteAway; also when ctx ends.
type Remote interface {
	// Read gives sink the records with offsets in [from, end), in order, until it wants no more. next is where to go on: the
	// offset of the one that it did not want, or end. After an error the sink may have got some.
	Read(ctx context.Context, p Ref, q RemoteRead, sink RemoteSink) (next int64, err error)
	// SeekTime finds the first record in [From, End), in offset order, with a timestamp at or after ms. Offset -1: there is none.
	SeekTime(ctx context.Context, p Ref, ms int64, q RemoteRead) (TimeOffset, error)
	// Largest finds the first record of the largest timestamp in [From, End). Offset -1: there is no record.
	Largest(ctx context.Context, p Ref, q RemoteRead) (TimeOffset, error)
	// Holds tells what the remote tier has of a partition, as it is now; nil: there is no table of it.
	Holds(ctx context.Context, p Ref) (*redisstream.Remote, error)
}

// RemoteRead asks for records of the remote tier.
type RemoteRead struct {
	From, End int64 // offsets
	Bytes     int   // about how many bytes of records are wanted
	Ahead     bool  // whoever asks has read on before: what follows is to be read in advance
	// Epochs are the log's leader epochs: records that the remote tier has from another history of it are not wanted.
	Epochs []redisstream.Epoch
}

// RemoteSink takes records in offset order and reports whether it wants more: when not, it did not take the record. What the
// record refers to is valid until it returns.
type RemoteSink func(r *record.Record, appendMs int64) bool

// The tiers that a read is answered from, as Observer.ReadDone tells.
const (
	cacheTier  = "cache"
	localTier  = "local"
	RemoteTier = "remote"
)

// tieredError ends a scan whose next offset has left Redis: it is now in the remote tier only, or below the log start.
type tieredError struct{ view *redisstream.View }

func (e *tieredError) Error() string {
	return fmt.Sprintf("redis has offsets from %d on only", e.view.LocalStart)
}

// followMove reports whether err is a tieredError, and if so updates the snapshot so that the read can be repeated.
func (s *snapshot) followMove(err error) bool {
	tiered, ok := errors.AsType[*tieredError](err)
	if ok {
		s.logStart = max(s.logStart, min(tiered.view.LogStart, s.high))
		s.setView(tiered.view)
	}
	return ok
}

// readTiers reads from the tier that has the offset, and follows segments that leave Redis during the read.
func (r *logReader) readTiers(ctx context.Context, s snapshot, req ReadRequest, dst []byte) (out []byte, from origin, err error) {
	for {
		if local := min(s.localStart(), s.high); req.Offset < local {
			out, next, err := r.readRemote(ctx, s, req, local, dst)
			if errors.Is(err, ErrRemote) {
				err = r.remoteReadError(ctx, req.Offset, err)
			}
			if err != nil || len(out) > len(dst) || next < local {
				return out, origin{tier: RemoteTier}, err
			}
			if req.Offset = next; next >= s.high { // all that was left was deleted
				return s.skipToEnd(req, out), origin{tier: RemoteTier}, nil
			}
		}
		out, from.tier = dst, localTier
		if from.aborts, err = r.findAborts(ctx, &s, &req); err == nil {
			out, err = r.readLocal(ctx, s, req, dst)
		}
		if errors.Is(err, errL0Pending) {
			return dst, from, nil
		}
		if err == nil && len(out) == len(dst) && req.AtLeastOne && r.deletedToEnd(ctx, s, req.Offset) {
			out = s.skipToEnd(req, out)
		}
		if !s.followMove(err) {
			return out, from, err
		}
		if req.Offset < s.logStart {
			return dst, from, fmt.Errorf("%w: %d is below the log start, %d by now", ErrOffsetOutOfRange, req.Offset, s.logStart)
		}
	}
}

// remoteReadError turns a failed remote read into ErrOffsetOutOfRange if retention has removed the offset meanwhile.
func (r *logReader) remoteReadError(ctx context.Context, offset int64, err error) error {
	if s, failed := r.loadSnapshot(ctx); failed == nil && offset < s.logStart {
		return fmt.Errorf("%w: %d is below the log start, %d by now", ErrOffsetOutOfRange, offset, s.logStart)
	}
	return err
}

// remoteDeadline returns when a read stops waiting for the object store.
func (r *logReader) remoteDeadline(req ReadRequest) time.Time {
	began := req.Began
	if began.IsZero() {
		began = time.Now()
	}
	return began.Add(time.Duration(r.env.remoteWait.Load()))
}

// remotePause is how long after a failure the remote tier is asked again.
const remotePause = 50 * time.Millisecond

// readRemote rebuilds batches from remote records below end, and returns the offset to continue at. A timeout gives an empty
// result, not an error: the download continues, and the consumer fetches again.
func (r *logReader) readRemote(ctx context.Context, s snapshot, req ReadRequest, end int64, dst []byte) (out []byte, next int64, err error) {
	if r.env.remote == nil {
		return dst, req.Offset, fmt.Errorf("%w: offset %d is there, and this broker has none", ErrRemote, req.Offset)
	}
	waiting, cancel := context.WithDeadline(ctx, r.remoteDeadline(req))
	defer cancel()
	a := assemblers.Get().(*assembler)
	defer assemblers.Put(a)
	for {
		a.begin(s.epochs, req, dst, r.env.MaxValueBytes)
		next, err = r.env.remote.Read(waiting, r.ref, RemoteRead{From: req.Offset, End: end, Bytes: req.MaxBytes, Ahead: req.readsOn, Epochs: s.epochs}, a.takeRemote)
		out = a.finish()
		if gone := r.closed(); gone != nil {
			return dst, req.Offset, gone
		}
		if err == nil || len(out) > len(dst) || !errors.Is(err, ErrRemoteAway) {
			break
		}
		select {
		case <-waiting.Done():
			return dst, req.Offset, nil
		case <-time.After(remotePause):
		}
	}
	if len(out) > len(dst) { // what was read is whole
		err = nil
	}
	return out, next, err
}

// seekRemote finds the first record by time in the remote tier's part [from, end).
func (r *logReader) seekRemote(ctx context.Context, s *snapshot, ms, from, end int64) (TimeOffset, error) {
	if r.env.remote == nil {
		return notFound, fmt.Errorf("%w: offset %d is there, and this broker has none", ErrRemote, from)
	}
	ctx, cancel := r.boundSearch(ctx)
	defer cancel()
	found, err := r.env.remote.SeekTime(ctx, r.ref, ms, RemoteRead{From: from, End: end, Epochs: s.epochs})
	return s.withEpoch(found, r.searchError(ctx, err))
}

// largestRemote finds the first record of the largest timestamp in the remote tier's part below end.
func (r *logReader) largestRemote(ctx context.Context, s *snapshot, end int64) (TimeOffset, error) {
	if r.env.remote == nil {
		return notFound, fmt.Errorf("%w: offset %d is there, and this broker has none", ErrRemote, s.logStart)
	}
	ctx, cancel := r.boundSearch(ctx)
	defer cancel()
	found, err := r.env.remote.Largest(ctx, r.ref, RemoteRead{From: s.logStart, End: end, Epochs: s.epochs})
	return s.withEpoch(found, r.searchError(ctx, err))
}

// boundSearch applies the broker's timeout for remote searches, unless the caller has set a deadline.
func (r *logReader) boundSearch(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, time.Duration(r.env.remoteSearch.Load()))
}

// searchError classifies the error of a remote search.
func (r *logReader) searchError(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", ErrTimeout, err)
	}
	return errors.Join(err, r.closed())
}

// withEpoch adds the leader epoch to what was found.
func (s *snapshot) withEpoch(found TimeOffset, err error) (TimeOffset, error) {
	if err != nil || found.Offset < 0 {
		return notFound, err
	}
	found.LeaderEpoch, _ = epochOf(s.epochs, found.Offset)
	return found, nil
}
