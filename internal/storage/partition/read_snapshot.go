package partition

import (
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// logSource is the read path's interface to a partition's state machine. It is safe for concurrent use.
type logSource interface {
	// snapshot returns the log's state from memory if this broker leads. Otherwise it asks Redis and starts a takeover.
	snapshot(ctx context.Context, start freshness) (snapshot, error)
	// readSnapshot is snapshot for a read, or for bounds if req is zero. A released log needs no takeover for it.
	readSnapshot(ctx context.Context, start freshness, req ReadRequest) (snapshot, error)
	// refreshForRead bounds the age of the log start in a leader's snapshot, as far as a read at offset depends on it.
	refreshForRead(ctx context.Context, offset int64, s *snapshot)
	// status never waits.
	status() status
	// copyTimeIndex returns a copy of the time index. If this broker does not lead, the index rules out no record.
	copyTimeIndex() timeIndex
	// setRegistry stores a newly read registry.
	setRegistry(registry *redisstream.PartitionStatus)
	// overtaken reports that Redis has records beyond end. An error means that they must not be served yet.
	overtaken(end int64) error
}

// freshness is how recent a snapshot's log start must be.
type freshness int

const (
	anyStart   freshness = iota
	exactStart           // read from Redis now
)

// recheckEnd asks Redis before a read beyond the end is refused, since another broker may have taken over and appended.
func (r *logReader) recheckEnd(ctx context.Context, s snapshot) (snapshot, error) {
	stored, err := r.loadSnapshot(ctx)
	if err != nil || stored.logEnd <= s.logEnd {
		return s, err
	}
	if err := r.source.overtaken(s.logEnd); err != nil {
		return s, err
	}
	stored.epoch = max(stored.epoch, s.epoch) // no fence may have begun the epoch of s yet
	return stored, nil
}

// loadSnapshot reads the log's state from Redis.
func (r *logReader) loadSnapshot(ctx context.Context) (s snapshot, err error) {
	before := r.source.status() // first, since the log may grow during the read
	found, err := r.env.localStore.ReadStatus(ctx, r.keys)
	if _, known := found.LastStable(); !known { // a fence, probably this broker's, renamed the state hash meanwhile
		found, err = r.env.localStore.ReadStatus(ctx, r.keys)
	}
	switch {
	case err != nil:
		return s, readError(err)
	case !before.current && r.env.topics.Held(r.ref):
		return s, errHeld
	case found.TopicID > r.topicID:
		return s, fmt.Errorf("%w: the topic was deleted and re-created", ErrUnknownPartition)
	case found.TopicID != "" && found.TopicID < r.topicID:
		// The previous incarnation is still being deleted, so this one is empty.
		found = redisstream.PartitionStatus{LastSeq: redisstream.BeforeFirst}
	case r.mayBeLost(before, &found) && !r.neverWritten(ctx, before), r.behindTable(ctx, before, &found):
		return s, fmt.Errorf("%w: redis lost the log or a change of it, and the remote tier has not been checked yet",
			ErrRemoteUnavailable)
	}
	end := redisstream.EndOffset(found.LastSeq)
	stable, known := found.LastStable()
	if !known {
		return s, fmt.Errorf("%w: the last stable offset is not known yet", ErrNotLeader)
	}
	s.restore(&found, end)
	s.resume(watermarks{end, stable}, watermarks{}, false)
	s.epoch = found.Epoch
	s.firstDirty, s.maxClean = found.Compaction.FirstDirty, found.Compaction.MaxClean
	return s, nil
}

// mayBeLost reports whether Redis seems to have lost records that the remote tier may have.
func (r *logReader) mayBeLost(before status, found *redisstream.PartitionStatus) bool {
	end := redisstream.EndOffset(found.LastSeq)
	missing := found.Owner == "" && end == 0 && len(found.Epochs) == 0
	shorter := end < before.minEnd() && found.Epoch <= before.LeaderEpoch // a later leader would have repaired it
	return (missing || shorter) && r.env.topics.Tiered(r.ref)
}

// behindTable reports whether a log that this broker has not led on this Redis server will take its end or its start
// from the remote tier. Its end in Redis would reset consumers, and its start would give them deleted records.
func (r *logReader) behindTable(ctx context.Context, before status, found *redisstream.PartitionStatus) bool {
	server := r.env.localStore.IdentityOf(r.keys.Stream)
	if r.env.remote == nil || before.server == server || found.Owner == "" || found.Released(server) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(r.env.remoteWait.Load()))
	defer cancel()
	held, err := r.env.remote.Describe(ctx, r.ref)
	if err != nil {
		return false
	}
	end := redisstream.EndOffset(found.LastSeq)
	return held.Extends(found.Epochs, end) || held.LogStart(found.Epochs, end) > found.LogStart
}

// neverWritten reports whether neither this process nor the remote tier knows of any record of the partition.
func (r *logReader) neverWritten(ctx context.Context, before status) bool {
	if before.minEnd() > 0 || r.source.status().logLost || r.env.remote == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.env.RemoteEndWait)
	defer cancel()
	held, err := r.env.remote.Describe(ctx, r.ref)
	return err == nil && (held == nil || held.End == 0)
}

// reload reads the segment registry again.
func (r *logReader) reload(ctx context.Context) (*redisstream.PartitionStatus, error) {
	registry, err := r.env.localStore.ReadStatus(ctx, r.keys)
	if err != nil {
		return nil, readError(err)
	}
	r.source.setRegistry(&registry)
	return &registry, nil
}

// bounds returns the ends of the log with their leader epochs.
func (r *logReader) bounds(ctx context.Context) (Bounds, error) {
	s, err := r.source.readSnapshot(ctx, exactStart, ReadRequest{})
	b := s.bounds(s.epoch)
	b.StartEpoch, _ = epochOf(s.epochs, b.LogStart)
	b.LocalEpoch, _ = epochOf(s.epochs, b.LocalStart)
	b.TieredEpoch, _ = epochOf(s.epochs, b.TieredEnd-1)
	b.PendingEpoch, _ = epochOf(s.epochs, max(b.TieredEnd, b.LogStart))
	return b, err
}
