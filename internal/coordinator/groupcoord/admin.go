package groupcoord

import (
	"cmp"
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// Coordinator returns the id of the live broker that coordinates a group.
func (c *Coordinator) Coordinator(name string) (int32, error) {
	id, ok := c.Cluster.Coordinator(name)
	if !ok {
		return -1, group.ErrCoordinatorUnavailable
	}
	return id, nil
}

// Describe describes one group. It returns group.ErrNotFound if the group does not exist.
func (c *Coordinator) Describe(ctx context.Context, name string) (group.Description, error) {
	return await(ctx, func(done func(group.Description, error)) {
		c.with(name, func(e *entry, err error) {
			switch {
			case err != nil:
				done(group.Description{}, err)
			case !e.exists():
				done(group.Description{}, group.ErrNotFound)
			default:
				done(e.group.Describe(), nil)
			}
		})
	})
}

// List returns the groups that this broker coordinates, sorted by name. It returns group.ErrLoading until all are
// loaded.
func (c *Coordinator) List(context.Context) ([]group.Description, error) {
	if !c.listed() {
		return nil, group.ErrLoading
	}
	var list []group.Description
	for _, e := range c.all() {
		if c.checkCoordinator(e.name) != nil {
			continue
		}
		e.mu.Lock()
		if e.state == loaded && e.exists() {
			list = append(list, e.group.Summary())
		}
		e.mu.Unlock()
	}
	slices.SortFunc(list, func(a, b group.Description) int { return cmp.Compare(a.ID, b.ID) })
	return list, nil
}

// Delete removes a group and its offsets. It returns group.ErrNotFound or group.ErrNonEmpty if it cannot.
func (c *Coordinator) Delete(ctx context.Context, name string) error {
	_, err := await(ctx, func(done func(struct{}, error)) {
		c.with(name, func(e *entry, err error) {
			switch {
			case err != nil:
			case !e.exists():
				err = group.ErrNotFound
			case e.group.Size() > 0:
				err = group.ErrNonEmpty
			default:
				e.remove(func(err error) { done(struct{}{}, err) })
				return
			}
			done(struct{}{}, err)
		})
	})
	return err
}

// remove deletes the group from Redis and then evicts it. Requests that arrive meanwhile are retried on a new entry.
func (e *entry) remove(done func(error)) {
	e.state = deleting
	e.disarm()
	e.push(&op{remove: true, done: func(e *entry, err error) {
		if err == nil {
			waiting := e.waiting
			e.waiting = nil
			e.evict(group.ErrCoordinatorUnavailable)
			for _, f := range waiting {
				e.after(func() { e.c.with(e.name, f) })
			}
		}
		e.after(func() { done(err) })
	}})
}

// Known calls f for each group that this broker coordinates, in the order of their names, with its offsets as last
// stored.
func (c *Coordinator) Known(f func(name string, s group.State, members int, offsets []Offset)) {
	entries := c.all()
	slices.SortFunc(entries, func(a, b *entry) int { return cmp.Compare(a.name, b.name) })
	for _, e := range entries {
		e.mu.Lock()
		if e.state != loaded || !e.exists() {
			e.mu.Unlock()
			continue
		}
		s := e.group.Summary().State
		members := e.group.Size()
		offsets := e.committed(nil)
		e.mu.Unlock()
		f(e.name, s, members, offsets)
	}
}
