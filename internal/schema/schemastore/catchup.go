package schemastore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata"
)

// revisionField is the field of the index that metadata.CachedHash maintains.
const revisionField = ":rev"

// Gate tells whether Redis may have forgotten schemas that the object store has. It is safe for concurrent use.
type Gate interface {
	// Holding reports whether the comparison is worth waiting for, and Await does that.
	Holding() bool
	Await(ctx context.Context) error
	// Compared reports whether CatchUp has succeeded on the current Redis server.
	Compared() bool
}

// CatchUp adds the schemas that the archive has and Redis lacks, in one commit. saved is a backup of the index at a
// revision, or nil. If that is later than Redis's, its versions, settings and modes replace those in Redis. Otherwise
// they only fill gaps.
func (s *Store) CatchUp(ctx context.Context, saved map[string]string, revision string) (*Restoration, error) {
	for {
		r, err := s.catchUp(ctx, saved, revision)
		if !errors.Is(err, ErrConflict) {
			return r, err
		}
	}
}

func (s *Store) catchUp(ctx context.Context, saved map[string]string, revision string) (*Restoration, error) {
	stored, err := s.readIndex(ctx)
	if err != nil {
		return nil, err
	}
	later := saved != nil && metadata.RevisionFollows(revision, stored[revisionField])
	delete(stored, revisionField)
	kept := maps.Clone(stored)
	if later {
		maps.DeleteFunc(kept, func(field, _ string) bool { return !strings.HasPrefix(field, entryPrefix) })
	}
	r, err := s.opt.Archive.PlanRestore(ctx, kept, saved)
	if err != nil {
		return nil, err
	}
	change := Change(maps.Clone(r.Index))
	if later {
		replaceWith(change, stored, saved)
	}
	delete(change, changeField)
	maps.DeleteFunc(change, func(field, value string) bool { return stored[field] == value })
	if len(change) == 0 {
		return r, nil
	}
	return r, s.Commit(ctx, &State{change: stored[changeField]}, change, slices.Collect(maps.Values(r.Texts))...)
}

// replaceWith extends a change, so that it undoes what only the stored index has. No entry is ever removed.
func replaceWith(change Change, stored, saved map[string]string) {
	for field := range stored {
		isEntry := strings.HasPrefix(field, entryPrefix)
		if _, planned := change[field]; !planned && (!isEntry || saved[field] != "") {
			change[field] = saved[field]
		}
	}
}

func (s *Store) readIndex(ctx context.Context) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.opt.Timeout)
	defer cancel()
	fields, err := s.redis.Do(ctx, s.redis.B().Hgetall().Key(s.opt.Namespace+":"+IndexHash).Build()).AsStrMap()
	if err != nil {
		return nil, unavailable("read the registry's index", err)
	}
	return fields, nil
}
