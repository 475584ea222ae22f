package upkeep

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
)

// loggedWarnings remembers which of a table's warnings this process has logged.
type loggedWarnings struct {
	location string   // of the metadata that was checked last
	accepted []string // the topic's setting at that time
	messages map[string]bool
	refusing int64 // how many of them make korvet's SQL refuse queries
}

// logWarnings logs each warning about a table's values once, when it appears.
func (m *Maintainer) logWarnings(
	ctx context.Context, table *tables.Table, s *tables.State, accepted []string, logged *loggedWarnings,
) error {
	if s.MetadataLocation() == logged.location && slices.Equal(accepted, logged.accepted) {
		return nil
	}
	files, err := table.Files(ctx, s)
	if err != nil {
		return err
	}

	explained := tables.Explain(files, s, accepted)
	current := loggedWarnings{location: s.MetadataLocation(), accepted: accepted, messages: map[string]bool{}}
	for _, w := range explained.Warnings() {
		current.messages[w.Message] = true
		if w.Refuses != "" {
			current.refusing++
		}
		if !logged.messages[w.Message] {
			m.Log.Warn("queries of a table can give wrong results", "topic", explained.Topic, "cause", w.Message, "fix", w.Cure())
		}
	}
	*logged = current
	return nil
}
