package direct

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/admin/erase"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/erasure"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// EraseTarget finds a topic and its table, by the name of either.
func (s *Storage) EraseTarget(ctx context.Context, name, version string) (*erase.Target, error) {
	if err := s.Follower().Follow(ctx); err != nil {
		return nil, err
	}

	restorer := s.Metadata(version)
	stored, err := restorer.ReadState(ctx)
	if err != nil {
		return nil, err
	}

	topics, err := backend.ResolvedTopics(ctx, s.cfg, s.Redis)
	if err != nil {
		return nil, err
	}

	entry, topic := findTable(stored.Tables, topics, name)
	if topic == nil {
		return nil, fmt.Errorf("there is no topic with a table named %s: 'korvet tables list' shows the names, "+
			"and a topic gets one with remote.storage.enable=true", name)
	}

	c := &chain.Chain{
		Store: objstore.Exclusive(s.Store, slog.New(slog.DiscardHandler)), Hint: restorer.Hint(s.cfg.Redis.Timeout),
		Location: entry.Location, TopicID: topic.ID.String(), Now: time.Now,
	}
	if s.Settings.Catalog != nil {
		c.Catalog = s.Settings.Catalog(s.cfg.Namespace, entry.Name)
	}

	shared := &s.cfg.Storage.Shared
	return &erase.Target{
		Client: erasure.Client{Namespace: s.cfg.Namespace, Topic: topic, Table: tables.Open(c), Messages: s.Messages},
		Topics: topics, Store: s.Store, Folder: s.Settings.NamespaceFolder(), Servers: s.messageServers,
		UploadEpoch: shared.UploadEpoch, L0Grace: shared.Grace,
	}, nil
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

// Schemas returns the registry's schemas, including those that only the store still has.
func (s *Storage) Schemas() schema.Subjects {
	return schemastore.New(s.Redis, schemastore.Options{
		Namespace: s.cfg.Namespace, Timeout: s.cfg.Redis.Timeout, Log: slog.New(slog.DiscardHandler),
		Archive: schemastore.NewArchive(s.Store, s.Settings.NamespaceFolder()),
	}).Archived()
}

// messageServers lists the primaries and replicas of the Redis for messages.
func (s *Storage) messageServers(ctx context.Context) ([]erasure.Server, error) {
	if s.cfg.Messages.Peers.Enabled() {
		return s.memberServers()
	}

	servers, err := s.discoverServers(ctx)
	if err != nil {
		return nil, err
	}

	childURI, running := datadir.RunningChild(*s.cfg)
	if running && childURI == s.cfg.Messages.URI {
		child := &servers[0] // Any others are replicas that the operator has added.
		child.Rewrite = func(ctx context.Context) ([]string, error) { return datadir.RewriteChildFiles(ctx, s.cfg) }
		child.Advice = "remove the cause, and repeat the command"
	}
	return servers, nil
}

func (s *Storage) memberServers() (servers []erasure.Server, _ error) {
	cluster, err := backend.Peers(s.cfg.Messages)
	if err != nil {
		return nil, err
	}

	for id, address := range cluster.Addresses {
		servers = append(servers, erasure.Server{
			Name:    address,
			Rewrite: func(ctx context.Context) ([]string, error) { return cluster.RewriteFiles(ctx, id) },
			Advice: "repeat the command when that member is healthy and upgraded; if its disk is destroyed, give --accept " +
				erase.PlaceRedisFiles,
		})
	}
	return servers, nil
}

func (s *Storage) discoverServers(ctx context.Context) ([]erasure.Server, error) {
	client, err := backend.Client(s.cfg.Messages)
	if err != nil {
		return nil, err
	}
	defer client.Close()

	return erasure.DiscoverServers(ctx, client)
}
