package api

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/metadata"
)

// ErrTopicRefused marks an error of EnsureTopic that another attempt would meet too.
var ErrTopicRefused = errors.New("cannot be created")

// EnsureTopic creates a topic by the rules of CreateTopics, apart from ACLs, or returns the one that exists. A
// partition count of -1 selects the default. It creates no table.
func (a *API) EnsureTopic(
	ctx context.Context, name string, partitions int32, configs map[string]string,
) (t *metadata.Topic, created bool, err error) {
	editor := a.handlers.topics.editor
	plan, err := editor.planTopic(ctx, name, partitions, configs)
	if err == nil {
		t, err = editor.createTopic(ctx, a.log, plan)
	}
	if err == nil {
		return t, true, nil
	}

	code, _ := classify(err)
	switch {
	case code == kerr.TopicAlreadyExists:
		t, err = editor.topics.Topic(ctx, name)
	case plan == nil && !code.Retriable:
		err = fmt.Errorf("%w: %w", ErrTopicRefused, err)
	}
	return t, false, err
}
