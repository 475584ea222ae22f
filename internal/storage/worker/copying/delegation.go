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
	// slowness: after its own part, the owner waits for a task twice as long as that took, or else for its patience.
	slowness = 2
	// learningBytes is the memory of the pages that are read for their columns.
	learningBytes = 8 << 20
)

// errTakenBack means that the owner is idle while the helper is still too busy to start a task.
var errTakenBack = errors.New("the worker is busy")

// delegation has a helper copy one piece. The owner copies whatever the helper leaves, so a helper can only delay a
// round.
type delegation struct {
	*roundCopy
	crew  *crew
	piece *piece
	lane  chan struct{}

	slot    int64 // memory of the owner's slot that was taken for the rest
	hasSlot bool
	failure error // which the helper met in its copy
}

func (d *delegation) run(ctx context.Context) {
	select {
	case d.lane <- struct{}{}:
	case <-ctx.Done():
		return
	}
	finished := d.offer(ctx)
	<-d.lane
	if finished {
		return
	}
	slots := &d.copier.slots
	if !d.hasSlot {
		d.slot = d.memory(d.piece)
		if err := slots.acquire(ctx, d.copier.Settings(), d.slot); err != nil {
			return
		}
	}
	defer slots.release(d.slot)
	d.copyRest(ctx, d.piece)

	switch {
	case d.failure == nil:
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

// offer gives the rest of the piece to its helper, again after each change of the columns. It reports whether nothing is
// left to do in this round.
func (d *delegation) offer(ctx context.Context) (finished bool) {
	p := d.piece
	for !d.crew.paused(p.helper) {
		version := d.columnsVersion()
		result, err := d.perform(ctx)
		if err == nil {
			err = d.accept(ctx, result)
		}
		complete := p.reached() == p.plan.end()
		switch {
		case ctx.Err() != nil:
			return !d.hasSlot
		case errors.Is(err, errTakenBack), errors.Is(err, errLogChanged):
			d.crew.Observer.CopyTaskEnded("returned")
			return false
		case err != nil:
			d.blame(err)
			return false
		case result.Failure != "" && !complete:
			d.failure = errors.New(result.Failure)
			return false
		case complete, !result.Outgrown:
			d.crew.copied(p.helper)
			return true
		case !d.learn(ctx, version):
			d.crew.Observer.CopyTaskEnded("returned")
			return false
		}
	}
	d.crew.Observer.CopyTaskEnded("returned")
	return false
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
func (d *delegation) perform(ctx context.Context) (*taskResult, error) {
	q := Request{ID: rand.Text(), Start: d.assignment()}
	started := time.Now()
	for {
		q.Wait = min(maxHold, d.crew.Patience/4)
		if q.Start != nil {
			q.Wait = min(q.Wait, max(minHold, time.Since(d.began)/4))
		}
		response, err := d.crew.Peers.Call(ctx, d.piece.helper, callTimeout, q)
		switch {
		case err != nil:
			return nil, err
		case response.Failure != "":
			return nil, errors.New(response.Failure)
		case response.Result != nil:
			return decodeResult(response.Result)
		case response.Busy && (d.takeSlot() || d.overdue(started)):
			return nil, errTakenBack
		case response.Busy:
		case q.Start != nil:
			q.Start = nil
			started = time.Now()
		case d.overdue(started):
			return nil, fmt.Errorf("no result after %v", time.Since(started).Round(time.Millisecond))
		}
	}
}

// takeSlot takes a slot for the piece if the owner has finished its own part and has one free.
func (d *delegation) takeSlot() bool {
	if d.ownEnded.Load() == nil {
		return false
	}
	d.slot = d.memory(d.piece)
	d.hasSlot = d.copier.slots.tryAcquire(d.copier.Settings(), d.slot)
	return d.hasSlot
}

// overdue reports whether the owner has waited long enough for a task.
func (d *delegation) overdue(started time.Time) bool {
	ended := d.ownEnded.Load()
	if ended == nil {
		return false
	}
	limit := max(d.crew.Patience, slowness*ended.Sub(d.began))
	return time.Since(*ended) > limit && time.Since(started) > limit
}

// errLogChanged means that the helper did not read the log that the owner planned with.
var errLogChanged = errors.New("the log has changed")

// accept adds the files of a result to the piece, if they are fit to be committed.
func (d *delegation) accept(ctx context.Context, result *taskResult) error {
	p := d.piece
	if result.Changed {
		return errLogChanged
	}
	if len(result.Files) > 0 && !sameServer(result.Redis, p.target.Identity) {
		return fmt.Errorf("it read from the Redis with run id %s instead of %s", result.Redis.RunID,
			p.target.Identity.RunID)
	}
	files := make([]copied, len(result.Files))
	next := p.reached()
	for i, written := range result.Files {
		f := copied{Added: written.added(), helper: p.helper}
		f.Epochs = p.target.Status.Epochs
		if err := d.checkFile(ctx, &f, next); err != nil {
			return err
		}
		files[i], next = f, f.End
	}
	for _, f := range files {
		if !f.Empty() { // only the owner can tell that a copy has ended, so it also announces the start
			d.copier.emitStarted(ctx, p.target, d.round.table, f.Location, f.FirstOffset, f.LastOffset)
		}
	}
	p.files = append(p.files, files...)
	if d.columns != nil {
		d.columns.Unfit.Add(result.Unfit)
	}
	return nil
}

// sameServer reports whether two processes may have read from one Redis server. Each learns of a new replication id at
// another time, and has its own name for a server that hides its ids. The helper also compares the logs' epochs.
func sameServer(a, b redisio.Identity) bool { return a.Hidden() || b.Hidden() || a.RunID == b.RunID }

// checkFile verifies that a helper's file continues the piece at an offset, and is in the owner's store.
func (d *delegation) checkFile(ctx context.Context, f *copied, from int64) error {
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
	d.learning.Lock()
	defer d.learning.Unlock()
	if d.columnsVersion() == version {
		defer d.copier.slots.reserve(learningBytes)()
		next := &partitionCopy{copier: d.copier, target: d.piece.target, plan: d.piece.rest()}
		next.learn(ctx, d.columns)
	}
	return d.columnsVersion() != version
}
