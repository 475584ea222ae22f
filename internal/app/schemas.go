package app

import (
	"context"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// openSchemas creates the access to the schema registry's state, which workers need too. It sends no request.
func (p *parts) openSchemas() {
	opt := schemastore.Options{
		Namespace: p.cfg.Namespace, Timeout: metadataTimeout(&p.cfg), Log: p.log.With(componentKey, "metadata"),
	}
	if p.tier != nil {
		opt.Archive = schemastore.NewArchive(p.tier.Store, p.tier.NamespaceFolder())
		opt.Gate = p.rewind
	}
	p.schemas = schemastore.New(p.redis, opt)
	if p.tier != nil {
		p.tier.Schemas = p.schemas.Archived()
	}
}

// isNewInstallation reports whether no process has run on this Redis yet. Only one without a store needs to know.
func (p *parts) isNewInstallation(ctx context.Context) bool {
	if p.cfg.Storage.Remote.Path != "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Redis.Timeout)
	defer cancel()
	found, err := metadata.ReadInstallation(ctx, p.redis, p.cfg.Namespace)
	return err == nil && found.Generation == ""
}

// markSchemaServer keeps a process without a store from issuing schema ids that Redis has forgotten.
func (p *parts) markSchemaServer(ctx context.Context, newInstallation bool) {
	if p.tier != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Redis.Timeout)
	defer cancel()
	if err := p.schemas.MarkServer(ctx, newInstallation); err != nil {
		p.log.Debug("the next schema registration records the Redis server", "error", err)
	}
}
