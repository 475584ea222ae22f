package direct

import (
	"context"
	"log/slog"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/operations/erasure"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// EraseTarget finds a topic and its table, by the name of either, and the materialized views that are derived from it.
func (s *Storage) EraseTarget(ctx context.Context, name, version string) (*erasecommand.Target, error) {
	t, err := s.OpenTable(ctx, name, version)
	if err != nil {
		return nil, err
	}

	target := s.eraseTargetOf(t)
	target.Backups, err = s.Metadata(version).BackupTargets(ctx)
	if err != nil {
		return nil, err
	}
	target.Views, err = s.viewsToErase(ctx, t.Name, version)
	return target, err
}

func (s *Storage) viewsToErase(ctx context.Context, table, version string) (list []erasecommand.View, _ error) {
	store := views.NewStore(s.Redis, views.Options{Namespace: s.cfg.Namespace, Timeout: s.cfg.Redis.Timeout, Log: slog.New(slog.DiscardHandler)})
	set, err := store.Current(ctx)
	for _, v := range set.MayHold(table) {
		list = append(list, erasecommand.View{
			Name: v.Name,
			Refresh: func(ctx context.Context) (views.Status, error) {
				if err := store.AwaitRefresh(ctx, v.Name, func() {}); err != nil {
					return views.Status{}, err
				}
				return store.Status(ctx, v.Name)
			},
			Open: func(ctx context.Context) (*erasecommand.Target, error) {
				t, err := s.OpenTable(ctx, v.Name, version)
				if err != nil {
					return nil, err
				}
				return s.eraseTargetOf(t), nil
			},
		})
	}
	return list, err
}

func (s *Storage) eraseTargetOf(t *Table) *erasecommand.Target {
	shared := &s.cfg.Storage.Shared
	return &erasecommand.Target{
		Client: erasure.Client{Namespace: s.cfg.Namespace, Topic: t.Topic, Table: t.Table, Messages: s.Messages},
		Topics: t.allTopics, Store: s.Store, Folder: s.Settings.NamespaceFolder(), Servers: s.messageServers,
		UploadEpoch: shared.UploadEpoch, L0Grace: shared.Grace,
	}
}

// Schemas returns the registry's schemas, including those that only the store still has.
func (s *Storage) Schemas() schema.Subjects { return s.schemaStore().Archived() }

func (s *Storage) schemaStore() *schemastore.Store {
	o := schemastore.Options{Namespace: s.cfg.Namespace, Timeout: s.cfg.Redis.Timeout, Log: slog.New(slog.DiscardHandler)}
	if s.Store != nil {
		o.Archive = schemastore.NewArchive(s.Store, s.Settings.NamespaceFolder())
	}
	return schemastore.New(s.Redis, o)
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
				erasecommand.PlaceRedisFiles,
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
