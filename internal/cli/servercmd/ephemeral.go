package servercmd

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/serve"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/tempdir"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

// serveEphemeral runs a broker whose Redis and tables end with it. It reads a settings file only if one is named.
func serveEphemeral(ctx context.Context, e *process.Env, file string) (err error) {
	fixed := []string{"--korvet.broker.enabled=true"} // a worker alone would use the Redis on localhost
	if err := checkFixed("server --ephemeral", e.Settings, fixed); err != nil {
		return usage.Error(err)
	}
	dir, err := tempdir.New(e)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Remove()) }()

	sources := settings.Sources(e, file, slices.Concat(e.Settings, fixed))
	sources.NoFile = file == ""
	sources.Ephemeral = dir.Path
	o, err := serve.Options(e, sources)
	if err != nil {
		return err
	}
	o.LockDir = filepath.Join(dir.Path, "locks")
	return serve.RunOnce(ctx, o, func(broker *app.Broker) error {
		return json.NewEncoder(e.RawOut).Encode(serve.AddressesOf(broker, o.Config))
	})
}
