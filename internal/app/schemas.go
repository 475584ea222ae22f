package app

import (
	"context"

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
