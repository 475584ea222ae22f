package app

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
	"github.com/korvet-io/korvet/internal/web/schemaapi"
)

// schemaAPI returns the handler of the schema registry's REST API, or nil if this process does not serve it.
func (h *httpService) schemaAPI() http.Handler {
	if !h.cfg.SchemaRegistry.Enabled || !h.cfg.Broker.Enabled {
		return nil
	}
	open := sync.OnceValue(func() *registry.Registry { return newRegistry(h.current(), h.cfg.SchemaRegistry.Level()) })
	return schemaapi.New(schemaapi.Options{
		Access: h.access, Log: h.log.With(componentKey, "server"), Version: h.opt.Version, Audit: h.audit,
		ClusterID: func() string { return h.current().store.Cluster.ID() },
		Registry: func() (*registry.Registry, error) {
			p := h.current()
			if p == nil || p.awaitsFirstComparison() {
				return nil, errors.New("the broker is starting: see /readyz")
			}
			if halted := p.guards.halted(); halted != nil { // Redis may have lost schemas
				return nil, errors.New(strings.Join(halted, "; "))
			}
			return open(), nil
		},
	})
}

func newRegistry(p *parts, defaultLevel string) *registry.Registry {
	return registry.New(p.schemas, registry.Options{
		DefaultLevel: defaultLevel,
		TopicsNaming: p.topicsNaming,
		Added:        p.expectColumns,
		Audit:        p.audit,
	})
}

// topicsNaming implements registry.Options.TopicsNaming.
func (p *parts) topicsNaming(ctx context.Context, subject string) (found []registry.NamingTopic, _ error) {
	if err := p.store.Topics.RefreshTopics(ctx); err != nil {
		return nil, err
	}

	for _, t := range p.store.Topics.All() {
		named := t.Config.Subjects()
		for _, part := range []registry.NamingTopic{
			{Topic: t.Name, Subject: named.Key, VersionsSetting: topicconfig.KeyVersions},
			{Topic: t.Name, Subject: named.Value, VersionsSetting: topicconfig.ValueVersions},
		} {
			if part.Subject.Name == subject {
				found = append(found, part)
			}
		}
	}
	return found, nil
}

// expectColumns gives the empty tables that use a subject its columns, so that a query may follow a registration. After
// a failure, the storage worker or the next load of a live table does that.
func (p *parts) expectColumns(ctx context.Context, subject string) {
	if p.provisioner == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, createTablesTimeout)
	defer cancel()
	_ = p.store.Topics.RefreshTopics(ctx)

	var using []*metadata.Topic
	for _, t := range p.store.Topics.All() {
		uses := func(part schema.Part) bool {
			return unprefixed.SubjectName(t.Config.Subjects(), t.Name, part) == subject
		}
		if t.Config.RemoteTypedColumns && (uses(schema.Key) || uses(schema.Value)) {
			using = append(using, t)
		}
	}
	_ = p.provisioner.Create(ctx, using)
}
