package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/objstore"
)

// configuredStore implements duckdb.Session.ConfiguredStore with the settings that 'korvet tables erase' would use.
// Most users of SQL have no such settings or may not read them, so a failure is not reported.
func configuredStore(e *env, location string) objstore.S3 {
	quiet := *e
	quiet.err = io.Discard
	quiet.vars = slices.Clone(e.vars)

	file := new(redisFlags).findFile(&quiet)
	_ = quiet.addServiceVariables(file)
	c, _, err := quiet.loadConfig(file, quiet.settings)
	if err != nil {
		return objstore.S3{}
	}

	r := &c.Storage.Remote
	if !strings.HasPrefix(location, strings.TrimRight(r.Path, "/")+"/") {
		return objstore.S3{}
	}
	return backend.StoreOptions(r)
}
