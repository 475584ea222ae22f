package schemastore

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/schema"
)

// Archived returns a source that gives out a schema only once the object store has it. Whatever is decoded with it into
// a table can therefore be decoded again after korvet recover.
func (s *Store) Archived() schema.Subjects { return archivedSource{s} }

type archivedSource struct{ store *Store }

func (a archivedSource) Schema(ctx context.Context, id schema.ID) (*schema.Schema, error) {
	compared := a.store.compared()
	found, err := a.store.Schema(ctx, id)
	if errors.Is(err, schema.ErrNotFound) && !(compared && a.store.compared()) { // its columns would stay empty
		return nil, unavailable(fmt.Sprintf("read schema %s", id), errNotCompared)
	}
	if err != nil {
		return nil, err
	}
	return found, a.store.EnsureArchived(ctx, []schema.ID{id})
}

var errNotCompared = errors.New("redis has not been compared with the object store yet")

func (s *Store) compared() bool { return s.opt.Gate == nil || s.opt.Gate.Compared() }
