package app

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/restcatalog"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// servedFilesShare divides korvet.memory-budget into the memory for the translated files of served tables.
const servedFilesShare = 16

// addCatalog adds the handlers of the Iceberg REST catalog to o, unless it is disabled.
func (h *httpService) addCatalog(o *web.Options, a *authentication) {
	r := &h.cfg.Storage.Remote
	if r.Path == "" || !r.Catalog.Enabled {
		return
	}
	s := restcatalog.Settings{
		Namespace: h.cfg.Namespace, Token: r.Catalog.Token, ReadOnly: r.Catalog.ReadOnly,
		MaxRequestBytes: int64(r.Catalog.MaxRequestBytes), CompareBytes: int64(r.Catalog.CompareBytes),
		CommitTimeout: r.Catalog.CommitTimeout,
		Vended:        vended(r), Committed: h.tableChanged, Access: h.access, Live: h.liveTables, Audit: h.audit,
		AuditLoads: h.queryAudit(),
		Revalidate: func(ctx context.Context) { h.current().store.Tables.Revalidate(ctx) },
		Topic: func(ctx context.Context, id uuid.UUID) (*metadata.Topic, error) {
			return h.current().store.Topics.TopicByID(ctx, id)
		},
		CheckUnprotected: func(ctx context.Context, id uuid.UUID) error {
			return h.current().store.Topics.CheckUnprotected(ctx, id)
		},
	}
	if needsCatalogGuard(&h.cfg) {
		h.catalogGuard = &catalogGuard{namespace: h.cfg.Namespace, log: h.log.With(componentKey, "catalog")}
		s.Access = h.catalogGuard.access
	}
	if h.cfg.AuthenticatesHTTP() {
		s.Token = "" // web.Auth accepts it among the other credentials
	}

	log := limitRepeats(h.log.With(componentKey, "catalog")) // a polling client repeats its failure
	h.policy = filePolicy{
		cfg: &h.cfg, listeners: h.ports.kafka,
		alwaysServed: func() bool { return h.current().alwaysServed },
		standing: func(user, passwordID string) (users.Standing, error) {
			return a.users.Load().Standing(user, passwordID) // The users are set before the tier.
		},
	}
	h.files = tablefiles.New(tablefiles.Settings{
		Tier: h.tier, Revalidate: s.Revalidate, Access: s.Access, Login: h.policy.login, Admit: h.policy.admit,
		RequireCertificate: h.cfg.HTTP.TLS.ClientAuthRequired, MemoryBytes: int64(h.cfg.Memory.Budget) / servedFilesShare,
		Observe: h.metrics.Catalog.CatalogRequest, ShareSecret: h.shareServedSecret, Now: time.Now, Log: log,
		Audit: h.audit,
	})

	catalog := restcatalog.New(s, h.tier, log)
	h.catalog = catalog
	o.Catalog = restcatalog.Observe(catalog, h.metrics.Catalog)
	o.RemoteCatalog = restcatalog.Observe(catalog.Remote(h.files), h.metrics.Catalog)
	o.ServedCatalog = restcatalog.Observe(catalog.Served(h.files), h.metrics.Catalog)
	if servesFiles(&h.cfg) {
		o.Files = h.files
	}
}

func servesFiles(c *config.Config) bool {
	return c.Broker.Enabled && c.Storage.Remote.Catalog.ServeFiles != "false"
}

// shareServedSecret implements tablefiles.Settings.ShareSecret.
func (h *httpService) shareServedSecret(ctx context.Context, proposed string) (string, error) {
	return metadata.ShareServedSecret(ctx, h.current().redis, h.cfg.Namespace, proposed)
}

// runCatalog starts the catalog's background work. If there is a guard, it returns after its first check, which must
// precede the worker's report that it is ready.
func (h *httpService) runCatalog(ctx context.Context, redis rueidis.Client) {
	if h.files != nil {
		h.running.Go(func() { h.files.Run(ctx) })
	}
	if g := h.catalogGuard; g != nil {
		g.check(ctx, redis)
		h.running.Go(func() { g.run(ctx, redis) })
	}
}

// tableChanged makes this broker's consumers see an engine's commit immediately. It also reports the topic as active,
// so that its worker checks for deleted rows at the next tick.
func (h *httpService) tableChanged(table metadata.Table) {
	if p := h.current(); p != nil && p.reader != nil {
		p.reader.Expire(table.Location)
		p.activity.Touch(partition.Ref{Topic: table.Topic, ID: table.TopicID})
	}
}

// tier is nil until Redis was reached.
func (h *httpService) tier() *remote.Tier {
	if p := h.current(); p != nil {
		return p.tier
	}
	return nil
}
