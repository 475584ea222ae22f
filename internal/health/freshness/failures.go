package freshness

import (
	"context"
	_ "embed"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

const (
	// maxFailure bounds the text of a copy failure, in characters.
	maxFailure = 400
	// failuresPerCommand bounds the time for which one read or write occupies Redis.
	failuresPerCommand = 200
)

//go:embed scripts/failures.lua
var failuresLua string

var failuresScript = redisio.NewScript(failuresLua)

func (s Source) failuresKey() string { return s.Namespace + ":storage:copy-failures" }

// Failures reads why the last copy failed, for those of the topics whose copies fail.
func (s Source) Failures(ctx context.Context, topics []*metadata.Topic) (map[uuid.UUID]string, error) {
	failures := map[uuid.UUID]string{}
	for chunk := range slices.Chunk(topics, failuresPerCommand) {
		command := []string{"HMGET", s.failuresKey()}
		for _, t := range chunk {
			command = append(command, t.ID.String())
		}
		reply, err := s.Messages.Do(ctx, resp.AppendCommand(nil, command...))
		if err != nil {
			return nil, fmt.Errorf("read copy failures: %w", err)
		}
		for i, text := range reply.Elems[:min(len(chunk), len(reply.Elems))] {
			if text.Str != "" {
				failures[chunk[i].ID] = text.Str
			}
		}
	}
	return failures, nil
}

// Publish stores what only a topic's storage worker knows, for other processes. failures has the topics whose last copy
// failed, and owns selects those of this worker. The failures of topics that are not among all are removed.
func (s Source) Publish(
	ctx context.Context, all []*metadata.Topic, failures map[uuid.UUID]string, owns func(topic string) bool,
) error {
	reply, err := s.Messages.Do(ctx, resp.AppendCommand(nil, "HKEYS", s.failuresKey()))
	if err != nil {
		return fmt.Errorf("list copy failures: %w", err)
	}
	obsolete := map[string]bool{}
	for _, id := range reply.Elems {
		obsolete[id.Str] = true
	}
	var changes []string
	for _, t := range all {
		switch text := failures[t.ID]; {
		case !owns(t.Name):
			delete(obsolete, t.ID.String())
		case text != "":
			delete(obsolete, t.ID.String())
			changes = append(changes, t.ID.String(), fmt.Sprintf("%.*s", maxFailure, redact.Text(text)))
		}
	}
	for id := range obsolete {
		changes = append(changes, id, "")
	}
	for args := range slices.Chunk(changes, 2*failuresPerCommand) {
		if _, err := s.Messages.RunScript(ctx, failuresScript, []string{s.failuresKey()}, args); err != nil {
			return fmt.Errorf("publish copy failures: %w", err)
		}
	}
	return nil
}
