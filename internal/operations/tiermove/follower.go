package tiermove

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

// closedInterval is how often a process that writes to a bucket checks that the tier has not left it.
const closedInterval = time.Minute

// Follower keeps a process on the store that the tier has last moved to. It is safe for concurrent use.
type Follower struct {
	Place movestate.Place // zero without a remote tier
	Redis *metadata.Restorer

	// arrival is nil until a Check has passed, and empty if the tier has never moved.
	arrival atomic.Pointer[movestate.Move]
	// trustedUntil is the Unix time until which writes to a bucket need no check.
	trustedUntil atomic.Int64
}

// Check returns movestate.ErrWrongStore unless the place is the cluster's. After any other error that is unknown.
func (f *Follower) Check(ctx context.Context) error {
	arrival, err := f.readArrival(ctx)
	if err != nil {
		return err
	}
	last, err := f.checkLastMove(ctx, len(arrival.Former))
	if err != nil {
		return err
	}
	if err := f.checkOtherFolders(ctx, arrival); err != nil {
		return err
	}

	if len(arrival.Former) < last.Number { // The store's mount may be late, so Redis's knowledge stands in.
		arrival = &movestate.Move{Former: slices.Repeat([]string{last.From}, last.Number)}
	}
	f.arrival.Store(arrival)
	f.trustedUntil.Store(time.Now().Add(closedInterval).Unix())
	return nil
}

// CheckRedis is the part of Check that works while the store is down.
func (f *Follower) CheckRedis(ctx context.Context) error {
	last, err := f.Redis.LastMove(ctx)
	if last.Number == 0 || f.isAt(last.To) {
		return err
	}
	return movestate.MovedError(last.From, last.To)
}

// checkLastMove compares Redis with the number of moves that the place knows of. The former store may have been
// emptied, and then only Redis knows of the last one.
func (f *Follower) checkLastMove(ctx context.Context, moves int) (metadata.TierMove, error) {
	last, err := f.Redis.LastMove(ctx)
	if last.Number == 0 || last.Number < moves {
		return last, err
	}

	// The right path can lack the move because its mount is late, which the store's label covers. But the two stores of
	// a move can also have the same path on different servers.
	onFormerServer := f.isAt(last.From) && moves < last.Number
	if f.isAt(last.To) && !onFormerServer {
		return last, nil
	}
	return last, movestate.MovedError(last.From, last.To)
}

func (f *Follower) isAt(folder string) bool {
	return objstore.Plain(folder) == objstore.Plain(f.Place.Folder)
}

// readArrival returns an empty move if the tier has not moved to the place.
func (f *Follower) readArrival(ctx context.Context) (*movestate.Move, error) {
	none := &movestate.Move{}
	if f.Place.Store == nil {
		return none, nil
	}

	arrival, err := f.Place.Check(ctx)
	if arrival == nil {
		return none, err
	}
	if !f.isAt(arrival.To) {
		return none, fmt.Errorf("%w: its tables refer to their files by another path: set it to %s",
			movestate.ErrWrongStore, movestate.PathOf(arrival.To))
	}
	return arrival, nil
}

// checkOtherFolders covers the first start after a move. Redis then still points at the former store, which a process
// with a mistyped path or a missing mount would go on writing to.
func (f *Follower) checkOtherFolders(ctx context.Context, arrival *movestate.Move) error {
	folders, err := f.Redis.TableFolders(ctx)
	if err != nil {
		return err
	}
	label, err := recoveryfile.Redis{Client: f.Redis.Redis, Namespace: f.Redis.Namespace}.LabelLocation(ctx)
	if err != nil {
		return err
	}
	labelled := strings.TrimSuffix(label, recoveryfile.LabelFolder+"/"+path.Base(label))
	isOther := func(folder string) bool { return !f.isAt(folder) && !slices.Contains(arrival.Former, folder) }

	for _, folder := range slices.Concat(folders, []string{labelled}) {
		other, isDirectory := movestate.Directory(ctx, folder)
		if !isDirectory {
			other = movestate.Place{Store: f.Place.Store, Folder: folder}
		}
		if folder == "" || !isOther(folder) || other.Store == nil {
			continue
		}

		// Other errors are ignored: a process cannot harm a store that it cannot reach.
		if err := other.CheckNotClosed(ctx); errors.Is(err, movestate.ErrWrongStore) {
			return err
		}
	}

	if f.Place.Store != nil && isOther(labelled) && slices.Contains(folders, labelled) {
		return f.checkReaches(ctx, labelled, strings.TrimPrefix(label, labelled))
	}
	return nil
}

// checkReaches keeps a process from adopting an unlabelled store while it cannot read the one with the cluster's
// tables. That may be the former store of a move, whose real target a late mount would later put over the new files.
func (f *Follower) checkReaches(ctx context.Context, labelled, labelName string) error {
	if _, err := f.Place.Store.Read(ctx, labelled+labelName); err == nil {
		return nil
	}

	_, err := f.Place.Store.Read(ctx, f.Place.Folder+labelName)
	if !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	return fmt.Errorf("%w: its tables are in %s, and 'korvet tables move' has not brought them to this store: %s",
		movestate.ErrWrongStore, movestate.PathOf(labelled), recoveryfile.MissingLabelFix(f.Place.Folder+labelName))
}

// checkOnce is Check until that has passed.
func (f *Follower) checkOnce(ctx context.Context) error {
	if f.arrival.Load() != nil {
		return nil
	}
	return f.Check(ctx)
}

// Follow points Redis at the place if the tier has moved there. It runs for every new Redis server, since that may be
// older than the move. A failover waits for it, so only its first call asks the store.
func (f *Follower) Follow(ctx context.Context) error {
	f.trustedUntil.Store(0) // Redis may have been down for another move.
	if err := f.checkOnce(ctx); err != nil {
		return err
	}

	arrival := f.arrival.Load()
	if _, err := f.checkLastMove(ctx, len(arrival.Former)); err != nil || len(arrival.Former) == 0 {
		return err
	}
	move := metadata.TierMove{Number: len(arrival.Former), From: arrival.From(), To: f.Place.Folder}
	return f.Redis.RecordMove(ctx, move, arrival.Former)
}

// Verify precedes a request to the store. It refuses the locations that Redis has not updated yet.
func (f *Follower) Verify(ctx context.Context, writing bool, locations ...string) error {
	if err := f.checkOnce(ctx); err != nil {
		return err
	}

	for _, folder := range f.arrival.Load().Former {
		for _, location := range locations {
			if strings.HasPrefix(location, folder) && !strings.HasPrefix(location, f.Place.Folder) {
				return fmt.Errorf("%s: %w", location, objstore.ErrFormerStore)
			}
		}
	}

	// This stops a process that a move has not seen. In a directory, the check is cheap enough for every write.
	trusted := !strings.HasPrefix(f.Place.Folder, "file:") && time.Now().Unix() < f.trustedUntil.Load()
	if !writing || trusted {
		return nil
	}
	if err := f.Place.CheckNotClosed(ctx); err != nil {
		return err
	}
	f.trustedUntil.Store(time.Now().Add(closedInterval).Unix())
	return nil
}
