package tiermove

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/backup"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/tiermove/movestate"
)

// Follower keeps a process on the store that the tier has last moved to. It is safe for concurrent use.
type Follower struct {
	Place movestate.Place // zero without a remote tier
	Redis *metadata.Restorer

	// arrival is nil until a Check has passed, and empty if the tier has never moved.
	arrival atomic.Pointer[movestate.Move]
}

// Check returns movestate.ErrWrongStore unless the place is the cluster's. After any other error that is unknown.
func (f *Follower) Check(ctx context.Context) error {
	arrival, err := f.readArrival(ctx)
	if err != nil {
		return err
	}
	if err := f.checkLastMove(ctx, len(arrival.Former)); err != nil {
		return err
	}
	if err := f.checkOtherFolders(ctx, arrival); err != nil {
		return err
	}
	f.arrival.Store(arrival)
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
func (f *Follower) checkLastMove(ctx context.Context, moves int) error {
	last, err := f.Redis.LastMove(ctx)
	if last.Number == 0 || last.Number < moves {
		return err
	}

	// The right path can lack the move because its mount is late, which the store's label covers. But the two stores of
	// a move can also have the same path on different servers.
	onFormerServer := f.isAt(last.From) && moves < last.Number
	if f.isAt(last.To) && !onFormerServer {
		return nil
	}
	return movestate.MovedError(last.From, last.To)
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
	label, err := backup.Redis{Client: f.Redis.Redis, Namespace: f.Redis.Namespace}.LabelLocation(ctx)
	if err != nil {
		return err
	}
	if end := strings.LastIndex(label, backup.LabelFolder+"/"); end > 0 {
		folders = append(folders, label[:end])
	}

	for _, folder := range folders {
		other, isDirectory := movestate.Directory(ctx, folder)
		if !isDirectory {
			other = movestate.Place{Store: f.Place.Store, Folder: folder}
		}
		if folder == f.Place.Folder || slices.Contains(arrival.Former, folder) || other.Store == nil {
			continue
		}

		// Other errors are ignored: a process cannot harm a store that it cannot reach.
		if err := other.CheckNotClosed(ctx); errors.Is(err, movestate.ErrWrongStore) {
			return err
		}
	}
	return nil
}

// Follow is Check, and then points Redis at the place if the tier has moved there. It runs for every new Redis server,
// since that may be older than the move.
func (f *Follower) Follow(ctx context.Context) error {
	if err := f.Check(ctx); err != nil {
		return err
	}

	arrival := f.arrival.Load()
	if len(arrival.Former) == 0 {
		return nil
	}
	move := metadata.TierMove{Number: len(arrival.Former), From: arrival.From(), To: f.Place.Folder}
	return f.Redis.RecordMove(ctx, move, arrival.Former)
}

// Verify precedes a request to the store. It refuses the locations that Redis has not updated yet.
func (f *Follower) Verify(ctx context.Context, writing bool, locations ...string) error {
	if f.arrival.Load() == nil {
		if err := f.Check(ctx); err != nil {
			return err
		}
	}

	for _, folder := range f.arrival.Load().Former {
		for _, location := range locations {
			if strings.HasPrefix(location, folder) && !strings.HasPrefix(location, f.Place.Folder) {
				return fmt.Errorf("%s: %w", location, movestate.ErrFormerStore)
			}
		}
	}

	// In a directory it costs little to also stop a process that the move has not seen.
	if writing && strings.HasPrefix(f.Place.Folder, "file:") {
		return f.Place.CheckNotClosed(ctx)
	}
	return nil
}
