package api

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// unavailableTopics is a store that fails for topics that are not in memory.
type unavailableTopics struct{ Topics }

func (a unavailableTopics) Topic(ctx context.Context, name string) (*metadata.Topic, error) {
	t, err := a.Topics.Topic(ctx, name)
	if err != nil {
		return nil, metadata.ErrUnavailable
	}
	return t, nil
}

// countedTopics counts the lookups of topics.
type countedTopics struct {
	Topics
	lookups int
}

func (c *countedTopics) Topic(ctx context.Context, name string) (*metadata.Topic, error) {
	c.lookups++
	return c.Topics.Topic(ctx, name)
}

func (c *countedTopics) TopicByID(ctx context.Context, id uuid.UUID) (*metadata.Topic, error) {
	c.lookups++
	return c.Topics.TopicByID(ctx, id)
}

// racingTopics simulates another broker that changes the topic just before each of the first calls of Alter.
type racingTopics struct {
	*fakeTopics
	races int
}

func (r *racingTopics) Alter(
	ctx context.Context, t *metadata.Topic, partitions int32, configs map[string]string,
) (*metadata.Topic, error) {
	if r.races > 0 {
		theirs := map[string]string{"segment.ms": "3"}
		r.races--
		if _, err := r.fakeTopics.Alter(ctx, t, t.Partitions, theirs); err != nil {
			return nil, err
		}
	}
	return r.fakeTopics.Alter(ctx, t, partitions, configs)
}

func (*fakeTopics) RefreshTopics(context.Context) error { return nil }

// staleTopics simulates a broker that has not yet seen another broker's change of a topic.
type staleTopics struct {
	*fakeTopics
	cached *metadata.Topic
}

func (s *staleTopics) Topic(ctx context.Context, name string) (*metadata.Topic, error) {
	if s.cached != nil {
		return s.cached, nil
	}
	return s.fakeTopics.Topic(ctx, name)
}

func (s *staleTopics) RefreshTopics(context.Context) error {
	s.cached = nil
	return nil
}

func (*fakeCluster) Revalidate(context.Context)       {}
func (*fakeCluster) AwaitPropagation(context.Context) {}

func (c *fakeCluster) LeaderEpochs(_ context.Context, refs []partition.Ref) []int32 {
	return slices.Repeat([]int32{c.epoch}, len(refs))
}
