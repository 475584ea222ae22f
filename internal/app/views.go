package app

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/relay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/postgres"
	"github.com/korvet-io/korvet/internal/query/refresh"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/web/restcatalog"
)

// runViews returns the catalog of views, and refreshes this broker's share of the materialized ones until ctx ends.
func (h *httpService) runViews(ctx context.Context, p *parts, kafka *relay.Relay) *viewcatalog.Catalog {
	standing := func(name string) (users.Standing, error) {
		if !h.cfg.AuthenticatesHTTP() {
			return users.Standing{}, nil
		}
		return p.users.Standing(name, "")
	}
	tables := viewTables{h.catalog}

	var catalog *viewcatalog.Catalog
	refresher := refresh.New(refresh.Settings{
		Namespace: h.cfg.Namespace, Engine: h.queries, Store: p.views, Topics: p.store.Topics, Cluster: p.store.Cluster,
		Tables: tables, Logs: p.live, HasExternalCatalog: p.tier != nil && p.tier.Catalog != nil,
		TransactionTimeout: h.cfg.Transactions.MaxTimeout,
		Read: func(ctx context.Context, set views.Set, use viewcatalog.Use) (*viewcatalog.Reader, error) {
			return catalog.Read(ctx, set, use)
		},
		Client: func(options ...kgo.Opt) (*kgo.Client, error) { return kafka.Client(security.Refresher(), options...) },
		Access: h.access, Standing: standing, RefuseSQL: h.refuseCaller,
		Log: limitRepeats(h.log.With(componentKey, "server")),
	})
	catalog = viewcatalog.New(viewcatalog.Settings{
		Namespace: h.cfg.Namespace, Engine: h.queries, Store: p.views, Topics: p.store.Topics, Refresher: refresher,
		Translate: postgres.ViewTranslator(h.cfg.Namespace, h.postgresTables()), FindTable: tables.FindTable,
		Access: h.access, Standing: standing, Audit: h.audit,
		CheckFormat: func() error { return p.store.Schema().Require(topicconfig.Views) },
	})

	h.metrics.Views.Watch(refresher)
	h.sqlUsers.Go(func() { refresher.Run(ctx) })
	return catalog
}

// materializedViewOwners returns from memory the users with whose rights views are refreshed.
func (p *parts) materializedViewOwners() map[string]bool {
	owners := map[string]bool{}
	for _, v := range p.views.Last() {
		if v.IsMaterialized() {
			owners[string(v.Owner.Name)] = true
		}
	}
	return owners
}

// viewTables has no tables in a broker without a catalog, which runs no queries either.
type viewTables struct{ *restcatalog.Catalog }

func (t viewTables) FindTable(name string) metadata.Table {
	if t.Catalog == nil {
		return metadata.Table{}
	}
	return t.Catalog.FindTable(name)
}

// refuseCaller returns why this broker runs no queries for a caller whose address no proxy has replaced, or nil.
func (h *httpService) refuseCaller(caller security.Caller) error {
	if err := h.refuseSQL(caller.Address.IsLoopback()); err != nil {
		return fmt.Errorf("SQL is off: %w", err)
	}
	if err := h.queries.CheckInstalled(); err != nil {
		return fmt.Errorf("SQL is off: %w on the broker's machine", err)
	}
	return nil
}
