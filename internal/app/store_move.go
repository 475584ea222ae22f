package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tiermove"
)

// openFollower fails if the tier has moved to another store than the settings name. If it has moved to theirs, the
// tables' locations in Redis are updated before the process reads them.
func (p *parts) openFollower(ctx context.Context) (err error) {
	p.follower = &tiermove.Follower{Redis: &metadata.Restorer{Redis: p.redis, Namespace: p.cfg.Namespace}}
	if settings := backend.RemoteSettings(&p.cfg); settings.Path != "" {
		p.follower.Place.Folder = settings.NamespaceFolder()
		p.follower.Place.Store, err = objstore.Open(ctx, settings.Path, settings.S3)
		if err != nil {
			return err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()
	errRedis := p.follower.CheckRedis(ctx)
	isElsewhere := errors.Is(errRedis, movestate.ErrWrongStore)
	if p.objectStore.failing.Load() && !isElsewhere {
		return nil // The start does not wait for the store a second time. It is checked before it is used.
	}

	err = p.follower.Follow(ctx)
	switch {
	case errors.Is(err, movestate.ErrWrongStore):
		return err
	case err != nil && isElsewhere:
		return fmt.Errorf("%w, unless it has moved on to this store, which cannot be checked: %v", errRedis, err)
	}
	return nil
}

// stopIfWrongStore ends the process if an error of the follower shows that the tier is elsewhere. It returns the error.
func (p *parts) stopIfWrongStore(err error) error {
	if errors.Is(err, movestate.ErrWrongStore) {
		p.fail(err)
	}
	return err
}
