// Package duckdbinstall installs DuckDB for a command, with the user's variables and a status line.
package duckdbinstall

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/query/install"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// DirVariable is the variable of the setting korvet.sql.duckdb-dir.
const DirVariable = "KORVET_SQL_DUCKDB_DIR"

// Options have the values of --dir, --index-url and --from. The zero value selects the defaults.
type Options struct{ Dir, Index, From string }

// Resolve fills in what the options leave open from the user's variables and the defaults.
func (o Options) Resolve(e *process.Env, progress func(string)) install.Options {
	source := install.Online(cmp.Or(o.Index, e.Variable("PIP_INDEX_URL"), e.Variable("UV_DEFAULT_INDEX")))
	if o.From != "" {
		source = install.Source{Folder: o.From}
	}
	dir := cmp.Or(o.Dir, e.Variable(DirVariable), install.DefaultDir())
	return install.Options{Dir: dir, Source: source, Progress: progress}
}

// Install installs or repairs DuckDB, and prints where it is.
func (o Options) Install(ctx context.Context, e *process.Env) error {
	if o.From != "" && o.Index != "" {
		return usage.Errorf("give --from or --index-url, not both")
	}

	status := progress.Start(e, "looking for DuckDB")
	defer status.Stop()
	installed, changed, err := install.Install(ctx, o.Resolve(e, status.Set))
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted: nothing was installed")
	case errors.Is(err, install.ErrUnreachable):
		return fmt.Errorf("install DuckDB: %w; set HTTPS_PROXY or PIP_INDEX_URL, or see 'korvet duckdb download --help'", err)
	case err != nil:
		return fmt.Errorf("install DuckDB: %w", err)
	case changed:
		fmt.Fprintf(e.Out, "Installed DuckDB %s as %s\n", install.Version, installed.Program)
	default:
		fmt.Fprintf(e.Out, "DuckDB %s is already installed as %s\n", install.Version, installed.Program)
	}

	if usual, _ := install.Find(e.Variable(DirVariable)); o.Dir != "" && usual != installed {
		fmt.Fprintf(e.Out, "Name the directory in korvet.sql.duckdb-dir for a broker, and in %s for 'korvet sql'.\n",
			DirVariable)
	}
	return nil
}

// Download saves the files for a system such as linux/amd64 in Dir, and prints how to install them.
func (o Options) Download(ctx context.Context, e *process.Env, system string) error {
	status := progress.Start(e, "looking for DuckDB")
	defer status.Stop()
	if err := install.Download(ctx, o.Resolve(e, status.Set), system); err != nil {
		return fmt.Errorf("download DuckDB: %w", err)
	}

	fmt.Fprintf(e.Out, "Copy the directory to the %s machine, and run there: korvet duckdb install --from %s\n",
		system, shellword.Quote(o.Dir))
	return nil
}
