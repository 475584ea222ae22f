package redisstream

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// FenceRequest holds the arguments of a fence: the new owner and what it already knows about the partition.
type FenceRequest struct {
	Owner      string // broker id / boot id
	Token      string // new, random, never used before
	TopicID    string // 32 hex digits
	LeaseMs    int64
	MaxSentMs  uint64 // largest append time that this process has ever sent for this partition
	MinLastSeq uint64 // lower bound of the last sequence, even if Redis has less; BeforeFirst if unknown
	NewEpoch   bool   // Redis's identity has changed since this broker's last fence
	// Unresolved is this owner's append whose outcome is unknown, or nil.
	Unresolved *Append
	// Force reports whether to take over from an owner without waiting for its lease. It may be nil.
	Force func(owner string) bool
	NowMs uint64         // overrides Redis's time unless 0
	Clock *redisio.Clock // filters Redis's own time; may be nil
	// LastEpoch is the highest leader epoch that this process has had for the partition. A new epoch must be higher.
	LastEpoch int32
	// UnusedEpoch is above the epochs that Redis may have lost, as far as the caller knows them. It is the minimum for
	// an epoch that has not been assigned yet.
	UnusedEpoch int32
	// MayBeForgotten means that the partition may have had a leader, and so epoch 0, even if Redis has no trace of it.
	MayBeForgotten bool
	// Remote describes the partition in the remote tier. It is nil if that has nothing or was not checked.
	Remote *RemoteLog
	// Tiered means that the remote tier may have records of the partition.
	Tiered bool
	// RemoteChecked means that Remote is up to date.
	RemoteChecked bool
	// DoubtFiles makes the fence fail with ErrFilesUnchecked instead of continuing the log at Remote's end.
	DoubtFiles bool
	// MinEnd is an offset that the caller knows the log to have reached.
	MinEnd int64
	// Layout is the highest layout that will be appended under this fence, which marks the partition for it.
	Layout record.Layout
	// Known is what the caller has acknowledged or served. If Redis lacks its end, the log continues after it.
	Known KnownLog
	// Repair leaves the missing offsets for the caller to fill instead.
	Repair bool
	// LargeEntries makes the fence avoid XINFO STREAM. A partition with few appends is fenced before each of them.
	LargeEntries bool
}

// needsRemoteCheck reports whether the fence must wait until the remote tier has been checked. That is so if Redis has
// no trace of the partition, or if its log is shorter than the caller remembers and no other broker has led it since.
func (q *FenceRequest) needsRemoteCheck(log epoch.History, end int64, noTrace bool) bool {
	shortened := end < q.MinEnd && log.Newest() <= q.LastEpoch
	return q.Tiered && !q.RemoteChecked && (noTrace || shortened)
}

// RemoteLog describes a partition in the remote tier, which has every record from the log start up to End.
type RemoteLog struct {
	Start  int64 // the log start as the table has stored it
	End    int64
	Epochs epoch.History // leader epochs of those records; empty if unknown
}

// Extends reports whether a log in Redis is a strict prefix of the remote tier's: Redis lost its end, and no broker has
// led it since.
func (r *RemoteLog) Extends(log epoch.History, end int64) bool {
	if r == nil || end >= r.End {
		return false
	}
	return epoch.Fork(log, end, r.Epochs, r.End) == end && (len(r.Epochs) == 0 || log.Newest() <= r.Epochs.Newest())
}

// LogStart returns the table's log start as far as it applies to a log, which may have other records at its offsets.
func (r *RemoteLog) LogStart(log epoch.History, end int64) int64 {
	if r == nil {
		return 0
	}
	if r.Extends(log, end) {
		end = r.End
	}
	return min(r.Start, epoch.Fork(log, end, r.Epochs, r.End))
}

// FenceResult is a partition's state after a successful fence.
type FenceResult struct {
	OldToken    string // the token that this fence replaced
	SameOwner   bool   // that token was this process's
	Floor       uint64 // this owner's append times must be above it
	LastSeq     uint64
	Expiry      uint64 // end of the lease; append times must be below it
	Now         uint64 // Redis's time
	Epoch       int32
	FoundID     string // the stream's last id before the floor was raised; empty if there was no stream
	EndMismatch bool   // the stream did not end at the last recorded append: foreign entries, or a lost key
	Restored    bool   // Redis had lost the end of the log, which now continues at the remote tier's end
	Landed      bool   // the append of unknown outcome is in the log; if false, none of it is or ever will be

	// Found is the end of the log as Redis and the remote tier had it. If it is below Reserved, they have lost the
	// offsets in between, and the new leader epoch starts at Reserved. So does the log, except with Repair.
	Found, Reserved int64
	Forked          bool // the log has other records than the known one, from Fork on
	Fork            int64
}

// ErrSuperseded means that a newer process with the same broker id has led the partition. This process must never write
// to it again.
var ErrSuperseded = errors.New("a newer process with this broker id leads the partition")

// HeldError means that another owner's lease runs until Expiry.
type HeldError struct {
	Owner  string
	Expiry uint64
	Now    uint64
}

func (e *HeldError) Error() string {
	return fmt.Sprintf("lease held by %s for %d ms", e.Owner, int64(e.Expiry-e.Now))
}

// Other reasons why a fence fails.
var (
	// ErrDeleted means that the topic id belongs to a deleted topic.
	ErrDeleted = errors.New("topic was deleted")
	// ErrDeletionPending means that the keys still belong to an earlier topic of the same name.
	ErrDeletionPending = errors.New("an earlier topic of this name is still being deleted")
	// ErrLogLost means that Redis lost the log or its end. The caller must check the remote tier, which may have the
	// records, and then fence again.
	ErrLogLost = errors.New("redis lost the log or its end")
	// ErrFilesUnchecked means that the log would continue at the remote tier's end, and so give up its records in Redis.
	// The caller must check that the store has them, and then fence again.
	ErrFilesUnchecked = errors.New("the remote tier's files are not checked")
)

// Fence fences a partition. No append that was sent earlier, on any connection, can land afterwards. done is called
// exactly once. A *RefusedError means that Redis refused the script and nothing changed.
func Fence(c redisio.Conn, keys Keys, q FenceRequest, done func(FenceResult, error)) {
	redisio.CheckInstallation(c, keys.Stream) // on a flushed server, the fence would start the log at offset 0
	fenceWithRetries(c, keys, q, 3, done)
}

func fenceWithRetries(c redisio.Conn, keys Keys, q FenceRequest, tries int, done func(FenceResult, error)) {
	request := resp.AppendCommand(nil, "HMGET", keys.Leader, "token", "owner")
	request = resp.AppendCommand(request, "HMGET", keys.Segments, "open", "start", "sealed")
	// The stream is read after the token, so that the script detects a fence in between by the changed token.
	request = appendLastIDQuery(request, keys, q.LargeEntries)
	request = resp.AppendCommand(request, "HGETALL", keys.Epochs)
	request = resp.AppendCommand(request, "TIME")
	sent := q.Clock.Now()
	redisio.SendPipeline(c, request, 5, func(v []resp.Value, err error) {
		if err == nil && q.LargeEntries && v[2].Err() != nil { // XINFO tells a missing stream from a refusal
			q.LargeEntries = false
			fenceWithRetries(c, keys, q, tries, done)
			return
		}

		var info streamInfo
		for i := range v {
			if err == nil && i < 2 {
				err = v[i].Err()
			}
		}
		if err == nil {
			info, err = parseStreamInfo(v[2])
		}
		var log PartitionStatus
		if err == nil {
			err = log.parseEpochs(v[3])
		}
		if err != nil || len(v[0].Elems) != 2 || len(v[1].Elems) != 3 {
			done(FenceResult{}, redisio.WrapError("read token", err))
			return
		}
		oldToken, owner := v[0].Elems[0].Str, v[0].Elems[1].Str
		open := v[1].Elems[0].Str
		start := v[1].Elems[1].Str
		sealed := v[1].Elems[2].Str
		// Work on a copy. The values read here may belong to a deleted topic by the time of a retry.
		attempt := q
		attempt.Layout = max(q.Layout, log.Layout)
		attempt.ignoreClockJump(v[4], sent)
		attempt.MinLastSeq = minLastSeq(q.MinLastSeq, start, sealed)
		end := EndOffset(attempt.MinLastSeq)
		if info.lastGenerated != (ID{}) { // 0-0: nothing was ever written
			end = max(end, EndOffset(info.lastGenerated.Seq))
		}
		noTrace := oldToken+open+start+sealed == "" && info.lastGenerated == (ID{}) && len(log.Epochs) == 0
		if q.needsRemoteCheck(log.Epochs, end, noTrace) {
			done(FenceResult{}, fmt.Errorf("fence: %w: it ends at offset %d, but had reached %d", ErrLogLost, end,
				q.MinEnd))
			return
		}
		if !q.Remote.Extends(log.Epochs, end) {
			attempt.Remote = nil
		} else if q.DoubtFiles && end > 0 {
			done(FenceResult{}, ErrFilesUnchecked)
			return
		}
		k := []string{
			keys.Stream, keys.Leader, keys.State(oldToken), keys.State(q.Token), keys.Epochs, keys.Segments,
			keys.lastSealed(open),
		}
		known := q.Known.compare(log.Epochs, end, attempt.Remote)
		logStart := max(q.Remote.LogStart(log.Epochs, end), known.trimmed)
		if known.prefix {
			logStart = max(logStart, q.Known.Start)
			attempt.MinLastSeq = SeqBefore(max(EndOffset(attempt.MinLastSeq), q.Known.Start))
		}
		args := attempt.args(oldToken, owner, open, start, info.lastIDArg())
		args = append(args, attempt.rewindArgs(c.Identity(), log.Epochs, logStart, known)...)
		fenceScript.Run(c, k, args, func(v resp.Value, err error) {
			if err == nil {
				err = v.Err()
			}
			if err != nil {
				done(FenceResult{}, redisio.WrapError("fence", err))
				return
			}
			f, err := parseFenced(v)
			if errors.Is(err, errStale) && tries > 1 {
				fenceWithRetries(c, keys, q, tries-1, done)
				return
			}
			f.OldToken = oldToken
			f.Reserved = known.reserved
			f.Forked, f.Fork = known.forked, known.fork
			done(f, err)
		})
	})
}

// ignoreClockJump sets NowMs to the expected time if the reply to TIME shows that Redis's clock has jumped.
func (q *FenceRequest) ignoreClockJump(reply resp.Value, sent time.Time) {
	ms, err := redisio.ParseTime(reply)
	if err != nil || q.Clock == nil || q.NowMs != 0 {
		return
	}
	if filtered := q.Clock.Filter(ms, sent, q.Clock.Now()); filtered != ms {
		q.NowMs = filtered
	}
}

func (q FenceRequest) args(oldToken, owner, open, start, end string) []string {
	var now, first, last string
	if q.NowMs != 0 {
		now = strconv.FormatUint(q.NowMs, 10)
	}
	if q.Unresolved != nil {
		first, last = q.Unresolved.First().String(), q.Unresolved.Last().String()
	}
	force := q.Force != nil && owner != "" && q.Force(owner)
	return []string{
		q.Owner, oldToken, q.Token, q.TopicID, strconv.FormatInt(q.LeaseMs, 10), strconv.FormatUint(q.MaxSentMs, 10),
		strconv.FormatUint(q.MinLastSeq, 10), flag(q.NewEpoch), flag(force), now, open, first, last, start, end,
	}
}

// rewindArgs returns the script's arguments from 16 on, which continue a log whose end Redis has lost.
func (q FenceRequest) rewindArgs(server redisio.Identity, log epoch.History, start int64, known comparison) []string {
	remoteEnd, remoteLast := "", ""
	var lost epoch.History
	if q.Remote != nil {
		remoteEnd, remoteLast = redisio.Decimal(q.Remote.End), redisio.Decimal(q.Remote.End-1)
		lost = slices.DeleteFunc(slices.Clone(q.Remote.Epochs), func(e epoch.Epoch) bool { return e.Epoch <= log.Newest() })
	}
	minEpoch := q.LastEpoch
	var pairs []string
	for _, e := range slices.Concat(lost, known.epochs) {
		minEpoch = max(minEpoch, e.Epoch)
		pairs = append(pairs, strconv.Itoa(int(e.Epoch)), strconv.FormatUint(SeqBefore(e.Start), 10))
	}
	args := []string{
		remoteEnd, remoteLast, strconv.Itoa(int(minEpoch) + 1), marksFor(q.Layout), redisio.Decimal(start),
		strconv.FormatUint(SeqBefore(known.reserved), 10), flag(q.Repair), redisio.Decimal(known.trimmed),
		assignee(q.Owner, server), strconv.Itoa(int(q.UnusedEpoch)), flag(q.MayBeForgotten),
	}
	return append(args, pairs...)
}

// minLastSeq returns a lower bound of the log's last sequence that does not depend on the open segment. It is the
// highest of the caller's bound, the log start and the end of the last sealed segment.
func minLastSeq(known uint64, start, sealed string) uint64 {
	end := EndOffset(known)
	if n, err := strconv.ParseUint(start, 10, 64); err == nil {
		end = max(end, int64(n))
	}
	if n, err := strconv.ParseUint(sealed, 10, 64); err == nil {
		end = max(end, EndOffset(n))
	}
	return SeqBefore(end)
}

// lastSealed returns the key of the segment before the open one.
func (k Keys) lastSealed(open string) string {
	n, _ := strconv.ParseInt(open, 10, 64)
	return k.Segment(n - 1)
}

func flag(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

var errStale = errors.New("fence token changed concurrently")

func parseFenced(v resp.Value) (FenceResult, error) {
	if len(v.Elems) == 0 {
		return FenceResult{}, fmt.Errorf("fence: %w: empty reply", resp.ErrProtocol)
	}
	e := v.Elems
	p := redisio.NumberParser{}
	switch e[0].Str {
	case "OK":
		if len(e) != 12 {
			break
		}
		f := FenceResult{
			Floor:       p.Uint(e[1]),
			LastSeq:     p.Uint(e[2]),
			Expiry:      p.Uint(e[3]),
			SameOwner:   e[4].Int == 1,
			Now:         p.Uint(e[5]),
			Epoch:       int32(p.Uint(e[6])),
			FoundID:     e[7].Str,
			EndMismatch: e[8].Int == 1,
			Landed:      e[9].Int == 1,
			Restored:    e[10].Int == 1,
			Found:       EndOffset(p.Uint(e[11])),
		}
		return f, p.Err
	case "HELD":
		if len(e) != 4 {
			break
		}
		held := &HeldError{Owner: e[1].Str, Expiry: p.Uint(e[2]), Now: p.Uint(e[3])}
		if p.Err != nil {
			return FenceResult{}, p.Err
		}
		return FenceResult{}, held
	case "SUPERSEDED":
		if len(e) != 2 {
			break
		}
		return FenceResult{}, fmt.Errorf("fence: %w: %s", ErrSuperseded, e[1].Str)
	case "STALE":
		return FenceResult{}, errStale
	case "DELETED":
		return FenceResult{}, ErrDeleted
	case "UNFINISHED":
		return FenceResult{}, ErrDeletionPending
	}
	return FenceResult{}, fmt.Errorf("fence: %w: unexpected reply %q", resp.ErrProtocol, e[0].Str)
}

// Release ends a token's lease early. maxSentMs is the largest append time that was ever sent. done reports whether the
// token was still current.
func Release(c redisio.Conn, keys Keys, token string, maxSentMs uint64, done func(bool, error)) {
	args := []string{token, strconv.FormatUint(maxSentMs, 10), ServerMark(token, c.Identity())}
	releaseScript.Run(c, []string{keys.Leader, keys.State(token)}, args, func(v resp.Value, err error) {
		if err == nil {
			err = v.Err()
		}
		done(v.Int == 1, err)
	})
}
