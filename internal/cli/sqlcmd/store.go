package sqlcmd

import (
	"io"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/objstore"
)

// configuredStore implements duckdb.Session.ConfiguredStore with the settings that 'korvet tables erase' would use.
// Most users of SQL have no such settings or may not read them, so a failure is not reported.
func configuredStore(e *process.Env, location string) objstore.S3 {
	quiet := *e
	quiet.Err = io.Discard
	quiet.Vars = slices.Clone(e.Vars)

	file := new(settings.Flags).FindFile(&quiet)
	_ = quiet.AddServiceVariables(file)
	c, _, err := settings.Load(&quiet, file, quiet.Settings)
	if err != nil {
		return objstore.S3{}
	}

	r := &c.Storage.Remote
	if !strings.HasPrefix(location, strings.TrimRight(r.Path, "/")+"/") {
		return objstore.S3{}
	}
	return backend.StoreOptions(r)
}
