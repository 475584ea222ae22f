package launch

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/duckdbinstall"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/query/install"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// duckDBSetting makes the demo's brokers look for DuckDB where it is installed. They read no variables themselves.
func duckDBSetting(e *process.Env) string {
	return "korvet.sql.duckdb-dir=" + e.Variable(duckdbinstall.DirVariable)
}

func (o *Options) installer(e *process.Env) demo.Installer {
	return func(ctx context.Context, progress func(string)) error {
		if _, err := install.Find(e.Variable(duckdbinstall.DirVariable)); !errors.Is(err, install.ErrNotInstalled) {
			return err
		}

		missing := fmt.Errorf("this query needs DuckDB: run `%s duckdb install`", shellword.Quote(os.Args[0]))
		if o.NoDownload {
			return missing
		}
		if _, _, err := install.Install(ctx, duckdbinstall.Options{}.Resolve(e, progress)); err != nil {
			return fmt.Errorf("%w. The download has failed: %w", missing, err)
		}
		return nil
	}
}
