package schemastore

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/schema"
)

var _ schema.History = archivedSource{}

func (a archivedSource) Numbers(ctx context.Context, ids []schema.ID) (map[schema.ID]int32, error) {
	state := a.store.Cached()
	if state == nil || slices.ContainsFunc(ids, func(id schema.ID) bool { return state.Entry(id) == nil }) {
		var err error
		state, err = a.store.Current(ctx)
		if err != nil {
			return nil, err
		}
	}
	numbers := map[schema.ID]int32{}
	for _, id := range ids {
		if e := state.Entry(id); e != nil {
			numbers[id] = e.ID
		}
	}
	return numbers, nil
}

func (a archivedSource) Versions(ctx context.Context, id int32, subject string) ([]schema.Version, error) {
	state, err := a.store.Current(ctx)
	if err != nil {
		return nil, err
	}
	uses := state.Uses(id)
	if len(uses) == 0 {
		return nil, nil
	}
	if !slices.ContainsFunc(uses, func(v Version) bool { return v.Subject == subject }) {
		subject = uses[0].Subject
	}
	return state.History(subject), nil
}

func (a archivedSource) Subject(ctx context.Context, name string) ([]schema.Version, error) {
	state, err := a.store.Current(ctx)
	if err != nil {
		return nil, err
	}
	return state.History(name), nil
}
