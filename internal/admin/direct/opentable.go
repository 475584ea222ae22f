package direct

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
)

// Table is a topic's table, opened for commits that the storage worker learns of.
type Table struct {
	*tables.Table
	Name  string
	Topic *metadata.Topic

	allTopics []*metadata.Topic // with resolved settings
}

// OpenTable finds a table by its own name or its topic's. version is that of this program.
func (s *Storage) OpenTable(ctx context.Context, name, version string) (*Table, error) {
	entries, topics, hint, err := s.listTables(ctx, version)
	if err != nil {
		return nil, err
	}

	entry, topic := findTable(entries, topics, name)
	if topic == nil {
		return nil, NoTableError(name)
	}
	return &Table{Table: s.openEntry(entry, hint), Name: entry.Name, Topic: topic, allTopics: topics}, nil
}

// listTables returns the tables' entries, the topics with resolved settings, and the hint for openEntry.
func (s *Storage) listTables(ctx context.Context, version string) ([]metadata.Table, []*metadata.Topic, chain.Hint, error) {
	if err := s.Follower().Follow(ctx); err != nil {
		return nil, nil, nil, err
	}

	restorer := s.Metadata(version)
	stored, err := restorer.ReadState(ctx)
	if err != nil {
		return nil, nil, nil, err
	}

	topics, err := backend.ResolvedTopics(ctx, s.cfg, s.Redis)
	return stored.Tables, topics, restorer.Hint(s.cfg.Redis.Timeout), err
}

// NoTableError is the error for a name that no topic with a table has.
func NoTableError(name string) error {
	return fmt.Errorf("there is no topic with a table named %s: 'korvet tables list' shows the names, "+
		"and a topic gets one with remote.storage.enable=true", name)
}

func (s *Storage) openEntry(entry metadata.Table, hint chain.Hint) *tables.Table {
	c := &chain.Chain{
		Store: objstore.Exclusive(s.Store, slog.New(slog.DiscardHandler)), Hint: hint,
		Location: entry.Location, TopicID: entry.TopicID.String(), Now: time.Now,
	}
	if s.Settings.Catalog != nil {
		c.Catalog = s.Settings.Catalog(s.cfg.Namespace, entry.Name)
	}
	return tables.Open(c)
}

// findTable prefers a topic's name to a table's, which may be the same for another topic.
func findTable(list []metadata.Table, topics []*metadata.Topic, name string) (metadata.Table, *metadata.Topic) {
	isTopic := slices.ContainsFunc(topics, func(t *metadata.Topic) bool { return t.Name == name })
	for _, entry := range list {
		named := entry.Topic == name || (!isTopic && entry.Name == name)
		i := slices.IndexFunc(topics, func(t *metadata.Topic) bool { return t.ID == entry.TopicID })
		if named && i >= 0 {
			return entry, topics[i]
		}
	}
	return metadata.Table{}, nil
}
