package metadata

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"
)

// maxTopicName is the maximum length of a topic's name.
const maxTopicName = 249

// Topic finds a topic by name. Every cache miss reads Redis, because another broker may just have created the topic.
// Errors: ErrUnknownTopic, ErrUnavailable.
func (ts *Topics) Topic(ctx context.Context, name string) (*Topic, error) {
	if t := ts.cache.snapshot().byName[name]; t != nil {
		return t, nil
	}
	if name == "" || len(name) > maxTopicName || strings.HasPrefix(name, ":") {
		return nil, ErrUnknownTopic
	}
	err := ts.load(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("find topic %s: %w", name, err)
	}
	if t := ts.cache.snapshot().byName[name]; t != nil {
		return t, nil
	}
	return nil, ErrUnknownTopic
}

// TopicByID is like Topic, but finds the topic by id. Errors: ErrUnknownTopicID, ErrUnavailable.
func (ts *Topics) TopicByID(ctx context.Context, id uuid.UUID) (*Topic, error) {
	if t := ts.cache.snapshot().byID[id]; t != nil {
		return t, nil
	}
	if id == uuid.Nil {
		return nil, ErrUnknownTopicID
	}
	err := ts.conn.ready()
	if err == nil {
		err = ts.cache.refresh(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("find topic id %s: %w", id, err)
	}
	if t := ts.cache.snapshot().byID[id]; t != nil {
		return t, nil
	}
	return nil, ErrUnknownTopicID
}

// load reads one topic from Redis into the cache, if it exists.
func (ts *Topics) load(ctx context.Context, name string) error {
	if err := ts.conn.ready(); err != nil {
		return err
	}
	encoded, found, err := ts.conn.readField(ctx, ts.conn.keys.topics(), name)
	if found {
		_, err = ts.cache.putEncoded(name, encoded, revisionChange{})
	}
	return err
}
