package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// untierOff lets go of the tables of topics whose remote tier was turned off: the logs start at what Redis has of them, then the
// table is no longer the topic's. Its objects are deleted in the background.
func (s *Storage) untierOff(ctx context.Context) error {
	if s.TableList == nil {
		return nil
	}
	topics := s.ownTopics()
	s.keepCopies() // this tick may have offered what was turned off since, and nobody may have begun it yet
	for _, t := range topics {
		if t.Config.RemoteStorage || !t.Config.RemoteDeleteOnDisable || s.copies.busy(topicRef(t)) {
			continue // a copy that has not ended yet could note again what is forgotten here
		}
		table, has := s.TableList.TableOf(t.ID)
		if !has {
			continue
		}
		if err := s.untier(ctx, t, table); s.ends(err) {
			return err
		} else if err != nil {
			s.Observer.WorkerFailed("untier")
			s.Log.Warn("cannot delete a topic's remote data: trying again at the next tick", "topic", t.Name, "error", err)
		}
		if s.Provisioner != nil { // it must see the topic untiered, even if the tier is already on again
			s.Provisioner.Sync(ctx, topics)
		}
	}
	return nil
}

// untier lets go of one topic's table.
func (s *Storage) untier(ctx context.Context, t *metadata.Topic, table metadata.Table) error {
	targets := s.targets([]*metadata.Topic{t}, nil)
	if len(targets) == 0 { // its bucket has just moved
		return nil
	}
	for p := range targets {
		if err := s.hold(ctx); err != nil {
			return err
		}
		target := &targets[p]
		err := s.dropAllReferences(ctx, target)
		if err == nil {
			_, err = s.Redis.Untier(ctx, target.Keys, target.Claim())
		}
		s.changed(target.Ref)
		if err != nil && !errors.Is(err, redisstream.ErrDeleted) { // this life of the topic has nothing there
			return fmt.Errorf("partition %d: %w", p, err)
		}
	}
	if err := s.TableList.DropTable(ctx, table); err != nil {
		return err
	}
	s.Log.Info("the remote tier of a topic is off: its remote data is being deleted", "topic", t.Name, "table", table.Name, "location", table.Location)
	return nil
}
