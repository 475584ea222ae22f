// Package offsets describes, resets and deletes the start offsets of share groups. It runs on a group's coordinator,
// and reaches the partitions' state in Redis without their leaders.
package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// ErrNoOffsets is a deletion in a topic that the group has never been assigned.
var ErrNoOffsets = errors.New("there is no offset information to delete")

// writesAtOnce is how many partitions are changed concurrently.
const writesAtOnce = 64

// Groups is the group coordinator. See groupcoord.Coordinator for the contracts.
type Groups interface {
	Describe(ctx context.Context, name string) (group.Description, error)
	ChangeShareTopics(ctx context.Context, name string, add, remove []uuid.UUID) error
	Delete(ctx context.Context, name string) error
}

// Admin changes the offsets of the share groups that this broker coordinates. It is safe for concurrent use. Errors of
// a whole group are the kinds of package group.
type Admin struct {
	Groups Groups
	Store  *sharestore.Store
	// Topic finds a topic. It returns metadata.ErrUnknownTopicID for one that was deleted.
	Topic func(ctx context.Context, id uuid.UUID) (*metadata.Topic, error)
	// Bounds is partition.Manager.StoredBounds.
	Bounds func(ctx context.Context, refs []partition.Ref) map[partition.Ref]partition.Bounds
}

// Progress is a group's position in one partition. Start and Lag are -1 until its first fetch, and with an error.
type Progress struct {
	partition.Ref
	Start, Lag             int64
	LeaderEpoch            int32
	InFlight, Redeliveries int64
	Err                    error
}

// Partitions lists the partitions of those topics that still exist.
func (a *Admin) Partitions(ctx context.Context, topics []uuid.UUID) (refs []partition.Ref, err error) {
	for _, id := range topics {
		switch t, err := a.Topic(ctx, id); {
		case errors.Is(err, metadata.ErrUnknownTopicID):
		case err != nil:
			return nil, fmt.Errorf("find topic %s: %w", id, err)
		default:
			for p := range t.Partitions {
				refs = append(refs, partition.Ref{Topic: t.Name, ID: t.ID, Partition: p})
			}
		}
	}
	return refs, nil
}

// Progress reads a group's position in partitions.
func (a *Admin) Progress(ctx context.Context, d *group.Description, refs []partition.Ref) []Progress {
	states := a.Store.Read(ctx, d.ID, refs)
	bounds := a.Bounds(ctx, refs)
	list := make([]Progress, len(refs))
	for i, s := range states {
		p := &list[i]
		*p = Progress{Ref: refs[i], Start: -1, Lag: -1, Err: s.Err}
		if s.Window == nil {
			continue
		}
		p.Start = s.Start()
		p.LeaderEpoch = max(s.LeaderEpoch, 0)
		p.Redeliveries = s.Redeliveries()
		if d.State != group.Empty { // a leader that was killed has left its last count
			p.InFlight = s.Locked
		}
		if b, known := bounds[refs[i]]; known {
			p.Lag = s.Lag(b.LogStart, b.LogEnd)
		}
	}
	return list
}

// Start is a new start offset.
type Start struct {
	partition.Ref
	Offset int64
}

// Reset sets start offsets of a share group without members, which it creates if necessary. Whatever was known about
// the records after them is forgotten. It returns an error for each partition.
func (a *Admin) Reset(ctx context.Context, name string, starts []Start) ([]error, error) {
	topics := make([]uuid.UUID, len(starts))
	for i, s := range starts {
		topics[i] = s.ID
	}
	if err := a.Groups.ChangeShareTopics(ctx, name, topics, nil); err != nil {
		return nil, err
	}
	return each(starts, func(s Start) error {
		if s.Offset == -1 { // as in Kafka, share.auto.offset.reset applies again
			return a.Store.Replace(ctx, name, s.Ref, nil)
		}
		return a.Store.Replace(ctx, name, s.Ref, delivery.New(s.Offset))
	}), nil
}

// DeleteTopics deletes the offsets in topics of a share group without members. It returns an error for each topic.
func (a *Admin) DeleteTopics(ctx context.Context, name string, topics []uuid.UUID) ([]error, error) {
	d, err := a.Groups.Describe(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case d.Type != group.Share:
		return nil, group.ErrNotShareGroup
	case d.State != group.Empty:
		return nil, group.ErrNonEmpty
	}
	results := make([]error, len(topics))
	for i := range topics {
		if !d.HasShareTopic(topics[i]) {
			results[i] = ErrNoOffsets
			continue
		}
		one := topics[i : i+1]
		results[i] = a.erase(ctx, name, one, func() error { return a.Groups.ChangeShareTopics(ctx, name, nil, one) })
	}
	return results, nil
}

// Delete deletes a group of any type with its offsets.
func (a *Admin) Delete(ctx context.Context, name string) error {
	d, err := a.Groups.Describe(ctx, name)
	if err != nil || d.Type != group.Share || d.State != group.Empty {
		return a.Groups.Delete(ctx, name)
	}
	return a.erase(ctx, name, d.ShareTopics, func() error { return a.Groups.Delete(ctx, name) })
}

// erase deletes a group's state in topics, and then has the group forget them. In that order, an interrupted deletion
// can be repeated. A former member's last fetch may create new state in between, so it deletes once more.
func (a *Admin) erase(ctx context.Context, name string, topics []uuid.UUID, forget func() error) error {
	refs, err := a.Partitions(ctx, topics)
	if err != nil {
		return err
	}
	remove := func(ref partition.Ref) error { return a.Store.Replace(ctx, name, ref, nil) }
	if err := cmp.Or(each(refs, remove)...); err != nil {
		return err
	}
	if err := forget(); err != nil {
		return err
	}
	return cmp.Or(each(refs, remove)...)
}

// each calls do for the items concurrently, and returns its results.
func each[T any](items []T, do func(T) error) []error {
	results := make([]error, len(items))
	var writes errgroup.Group
	writes.SetLimit(writesAtOnce)
	for i, item := range items {
		writes.Go(func() error {
			results[i] = do(item)
			return nil
		})
	}
	_ = writes.Wait() // the errors are in results
	return results
}
