package app

import (
	"cmp"
	"context"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/objstore"
)

// vended implements restcatalog.Settings.Vended.
func vended(r *config.Remote) func(context.Context) map[string]string {
	v := &r.Catalog.Vended
	if !v.Enabled || !strings.HasPrefix(r.Path, "s3:") {
		return nil
	}

	forEngines := backend.StoreOptions(r)
	forEngines.Region = forEngines.EffectiveRegion(context.Background())
	forEngines.AccessKeyID = v.AccessKeyID
	forEngines.SecretAccessKey = v.SecretAccessKey
	endpoint := vendedEndpoint(r)

	return func(ctx context.Context) map[string]string {
		current := forEngines
		current.Endpoint = endpoint(ctx)
		return current.Properties(ctx)
	}
}

// vendedEndpoint returns a function that chooses the endpoint for an engine, which takes only one.
func vendedEndpoint(r *config.Remote) func(context.Context) string {
	options := backend.StoreOptions(r)
	options.Attempts = 1
	fixed := cmp.Or(r.Catalog.Vended.Endpoint, cmp.Or(options.Endpoints()...))
	if r.Catalog.Vended.Endpoint != "" || len(options.Endpoints()) < 2 {
		return func(context.Context) string { return fixed }
	}

	open := sync.OnceValues(func() (objstore.Store, error) { return objstore.Open(context.Background(), r.Path, options) })
	return func(ctx context.Context) string {
		store, err := open()
		if err != nil { // The tier reports it.
			return fixed
		}

		ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
		defer cancel()
		return objstore.WorkingEndpoint(ctx, store)
	}
}
