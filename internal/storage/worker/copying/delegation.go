package copying

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

const (
	// callTimeout is how long a helper may be silent. It leaves time for the mailbox to repeat a lost call.
	callTimeout = 5 * time.Second
	// A helper holds a call for a quarter of the round's age, within these bounds, while it waits for a thread.
	minHold, maxHold = 50 * time.Millisecond, time.Second
	// After its own part of a round, the owner waits for a task for max(Sharing.Patience, slowness × that part's time).
	slowness = 2
	// learningBytes is the memory of the pages that are read for their columns.
	learningBytes = 8 << 20
)

// errTakenBack means that the owner is idle while the helper is still too busy to start a task.
var errTakenBack = errors.New("the worker is busy")

// delegationState says who is responsible for the rest of a delegated piece. These are its transitions:
//
//	from              event                                                          to
//	queued            the owner sends the task                                       offered
//	queued            the helper is paused after a failure                           returned
//	offered           the helper starts the task                                     running
//	offered           the helper is busy, and the idle owner takes a slot            reclaimed
//	offered, running  the helper reaches the piece's end or its deadline             finished
//	offered, running  the round is cancelled                                         finished
//	offered, running  the helper needs other columns, and the owner changes them     queued
//	offered, running  the helper reports that its copy failed                        failed
//	offered, running  anything else, such as silence, a delay or an unusable result  returned
//
// The owner copies the rest of a piece that is returned, reclaimed or failed.
type delegationState int

const (
	pieceQueued    delegationState = iota // It waits to be offered.
	pieceOffered                          // The helper has not confirmed the start of the task.
	pieceRunning                          // The helper is copying, and the owner asks for the result.
	pieceFinished                         // Nothing is left to do in this round.
	pieceReturned                         // The owner needs a slot to copy the rest.
	pieceReclaimed                        // The owner has taken a slot, which it must release.
	pieceFailed                           // As pieceReturned, and the owner's copy shows who is to blame.
)

// delegation has a helper copy one piece. The owner copies whatever the helper leaves, so a helper can only delay a
// round. A delegation runs on one goroutine, and reads only the copier's clock.
type delegation struct {
	*roundCopy
	crew  *crew
	piece *piece
	lane  chan struct{} // has an element for each task that is with the helper

	state     delegationState
	slotBytes int64 // the memory of the owner's slot, once it has one
	failure   error // what the helper reported, in pieceFailed
}

func (d *delegation) run(ctx context.Context) {
	select {
	case d.lane <- struct{}{}:
	case <-ctx.Done():
		return
	}
	for d.state == pieceQueued {
		d.state = d.offer(ctx)
	}
	<-d.lane

	if d.state != pieceFinished {
		d.takeOver(ctx)
	}
}

// takeOver copies what the helper has left. The helper may still be writing the same records. That duplicates no rows,
// because its files have other names, and only the files that the owner has accepted are committed.
func (d *delegation) takeOver(ctx context.Context) {
	slots := &d.copier.slots
	if d.state != pieceReclaimed {
		d.slotBytes = d.memory(d.piece)
		if err := slots.acquire(ctx, d.copier.Settings(), d.slotBytes); err != nil {
			return
		}
	}
	defer slots.release(d.slotBytes)
	d.copyRest(ctx, d.piece)

	switch {
	case d.state != pieceFailed:
	case d.piece.err == nil:
		d.blame(d.failure)
	default: // The owner has failed too, as with a damaged record, so the helper is still fit for other topics.
		d.crew.Observer.CopyTaskEnded("returned")
	}
}

// blame reports a failure of the helper, which then gets no tasks for a while. A failover of Redis excuses it.
func (d *delegation) blame(err error) {
	t := d.piece.target
	if d.copier.Redis.IdentityOf(t.Keys.Stream) != t.Identity {
		d.crew.Observer.CopyTaskEnded("returned")
		return
	}

	d.crew.failed(d.piece.helper, t.Ref.Topic, fmt.Errorf("partition %d: %w", t.Ref.Partition, err))
}

// offer gives the rest of the piece to its helper as one task, and returns the state after that task.
func (d *delegation) offer(ctx context.Context) delegationState {
	if d.crew.paused(d.piece.helper) {
		d.crew.Observer.CopyTaskEnded("returned")
		return pieceReturned
	}

	// The version is read before the columns are sent. In the other order, a change in between would count as one that
	// the helper already had, and the piece would not be offered again with it.
	version := d.columnsVersion()
	result, err := d.perform(ctx, d.assignment())
	if err == nil {
		err = d.accept(ctx, result)
	}
	return d.afterTask(ctx, result, err, version)
}

// afterTask counts the end of a task that was given a version of the columns, and returns the next state.
func (d *delegation) afterTask(ctx context.Context, result *taskResult, err error, version int) delegationState {
	complete := d.piece.reached() == d.piece.plan.end()
	switch {
	case d.state == pieceReclaimed:
		// This comes before the cancellation, because only takeOver releases the slot. The copier would otherwise have
		// one thread less for good.
		if ctx.Err() == nil {
			d.crew.Observer.CopyTaskEnded("returned")
		}
		return pieceReclaimed
	case ctx.Err() != nil:
		return pieceFinished
	case errors.Is(err, errTakenBack), errors.Is(err, errLogChanged):
		d.crew.Observer.CopyTaskEnded("returned")
		return pieceReturned
	case err != nil:
		d.blame(err)
		return pieceReturned
	case result.Failure != "" && !complete:
		d.failure = errors.New(result.Failure)
		return pieceFailed
	case complete, !result.Outgrown:
		d.crew.copied(d.piece.helper)
		return pieceFinished
	}

	// The helper has stopped at a record that needs other columns. Only the owner changes them, so that all files of
	// the commit agree. With unchanged columns, the helper would stop at the same record for ever.
	changed := d.learn(ctx, version)
	if changed {
		return pieceQueued
	}
	d.crew.Observer.CopyTaskEnded("returned")
	return pieceReturned
}

func (d *delegation) columnsVersion() int {
	if d.columns == nil {
		return 0
	}
	return d.columns.Version()
}

func (d *delegation) assignment() *Assignment {
	t, plan := d.piece.target, d.piece.rest()
	a := &Assignment{
		Version: d.copier.Version, Ref: t.Ref, From: plan.from, End: plan.end(), Bytes: plan.bytes(),
		Layout: t.Status.Layout, Epochs: t.Status.Epochs, Length: d.deadline(d.piece).Sub(d.copier.now()),
		Table: d.round.table.Location(), Metadata: d.round.state.MetadataLocation(),
		Compression: t.Config.StorageCompression, Mirrored: t.Config.Mirrored,
	}
	if d.columns != nil {
		a.Columns = d.columns.Portable(d.round.state.Schema())
	}
	return a
}

// perform starts a task and calls its helper until it has a result.
func (d *delegation) perform(ctx context.Context, a *Assignment) (*taskResult, error) {
	// All calls have the same id, so that a call that is delivered twice starts only one task.
	id := rand.Text()
	d.state = pieceOffered
	since := d.copier.now()

	for {
		response, err := d.crew.Peers.Call(ctx, d.piece.helper, callTimeout, d.request(id, a))
		switch {
		case err != nil:
			return nil, err
		case response.Failure != "":
			return nil, errors.New(response.Failure)
		case response.Result != nil:
			return decodeResult(response.Result)
		case response.Busy:
			d.reclaimIfIdle()
			if d.state == pieceReclaimed || d.overdue(since) {
				return nil, errTakenBack
			}
		case d.state == pieceOffered:
			// The wait begins again, so that the helper is not blamed for the time in which it had no free thread.
			d.state = pieceRunning
			since = d.copier.now()
		case d.overdue(since):
			return nil, fmt.Errorf("no result after %v", d.copier.now().Sub(since).Round(time.Millisecond))
		}
	}
}

// request returns the next call about a task.
func (d *delegation) request(id string, a *Assignment) Request {
	// A helper abandons a task after Patience without a call, so each call must return well within that time.
	q := Request{ID: id, Wait: min(maxHold, d.crew.Patience/4)}

	// The assignment is left out once the task runs. A helper that has lost the task then cannot start it again.
	if d.state == pieceOffered {
		q.Start = a
		age := d.copier.now().Sub(d.began)
		q.Wait = min(q.Wait, max(minHold, age/4))
	}
	return q
}

// reclaimIfIdle takes the piece back if the owner has finished its own part and has a free slot. It takes the slot at
// once, or else all waiting pieces would leave their helpers for the same slot.
func (d *delegation) reclaimIfIdle() {
	if d.ownEnded.Load() == nil {
		return
	}

	d.slotBytes = d.memory(d.piece)
	taken := d.copier.slots.tryAcquire(d.copier.Settings(), d.slotBytes)
	if taken {
		d.state = pieceReclaimed
	}
}

// overdue reports whether the owner has waited long enough for a task.
func (d *delegation) overdue(started time.Time) bool {
	ended := d.ownEnded.Load()
	if ended == nil {
		return false
	}

	// The limit grows with the owner's own time, so that a store that is slow for everyone does not fail every helper.
	limit := max(d.crew.Patience, slowness*ended.Sub(d.began))
	now := d.copier.now()
	return now.Sub(*ended) > limit && now.Sub(started) > limit
}

// errLogChanged means that the helper did not read the log that the owner planned with.
var errLogChanged = errors.New("the log has changed")

// accept adds the files of a result to the piece, if they are fit to be committed.
func (d *delegation) accept(ctx context.Context, result *taskResult) error {
	p := d.piece
	if result.Changed {
		return errLogChanged
	}

	// Around a failover, two Redis servers can have different records at the same offsets. The owner's checks before
	// the commit cover only its own server, so files from another must not reach the table.
	if len(result.Files) > 0 && !sameServer(result.Redis, p.target.Identity) {
		return fmt.Errorf("it read from the Redis with run id %s instead of %s", result.Redis.RunID,
			p.target.Identity.RunID)
	}

	// All files are checked before any is added. After a bad result, the owner thus continues where the task began.
	files := make([]copied, len(result.Files))
	next := p.reached()
	for i, written := range result.Files {
		f := copied{Added: written.added(), helper: p.helper}
		f.Epochs = p.target.Status.Epochs
		if err := d.checkFile(ctx, &f, next); err != nil {
			return err
		}
		files[i] = f
		next = f.End
	}

	// The owner announces the start of each file's copy, because only the owner can later announce its end.
	for _, f := range files {
		if !f.Empty() {
			d.copier.emitStarted(ctx, p.target, d.round.table, f.Location, f.FirstOffset, f.LastOffset)
		}
	}

	p.files = append(p.files, files...)
	if d.columns != nil {
		d.columns.Unfit.Add(result.Unfit)
	}
	return nil
}

// sameServer reports whether two processes may have read from one Redis server. It ignores the replication id, whose
// changes the processes notice at different times. A server that hides its ids cannot be compared at all, which leaves
// the helper's comparison of the leader epochs in Assignment.target.
func sameServer(a, b redisio.Identity) bool { return a.Hidden() || b.Hidden() || a.RunID == b.RunID }

// checkFile verifies that a helper's file continues the piece at an offset, and is in the owner's store.
func (d *delegation) checkFile(ctx context.Context, f *copied, from int64) error {
	// A file that reaches outside the task would overlap another piece, and the table would have those rows twice.
	partition := d.piece.target.Ref.Partition
	if f.Partition != partition || f.End <= from || f.End > d.piece.plan.end() {
		return fmt.Errorf("its file of partition %d ends at %d, outside the task", f.Partition, f.End)
	}
	if f.Empty() {
		return nil
	}
	inTable := strings.HasPrefix(f.Location, partitionFolder(d.round.table, partition))
	if !inTable || f.FirstOffset < from || f.LastOffset >= f.End {
		return fmt.Errorf("its file %s is not that of the task", f.Location)
	}

	// A helper may have another store at the same location, such as a local directory. Committing a file that the
	// table's store lacks would let Redis drop the only readable copy of its records.
	size, err := d.crew.Store.Size(ctx, f.Location)
	if err != nil {
		return fmt.Errorf("find its file, which must be in the same store: %w", err)
	}
	if size != f.Bytes {
		return fmt.Errorf("its file %s has %d bytes instead of %d", f.Location, size, f.Bytes)
	}
	return nil
}

// learn changes the columns for the next records of the piece, unless that has happened since a version. It reports
// whether they have changed.
func (d *delegation) learn(ctx context.Context, version int) bool {
	// Many pieces usually stop at the same new field. The first one reads a page, and the others find the version
	// changed.
	d.learning.Lock()
	defer d.learning.Unlock()
	if d.columnsVersion() == version {
		defer d.copier.slots.reserve(learningBytes)()
		next := &partitionCopy{copier: d.copier, target: d.piece.target, plan: d.piece.rest()}
		next.learn(ctx, d.columns)
	}
	return d.columnsVersion() != version
}
