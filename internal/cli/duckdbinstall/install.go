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

type Options struct{ Dir, Index, From string }

func (f Options) Resolve(e *process.Env, progress func(string)) install.Options {
	source := install.Online(cmp.Or(f.Index, e.Variable("PIP_INDEX_URL"), e.Variable("UV_DEFAULT_INDEX")))
	if f.From != "" {
		source = install.Source{Folder: f.From}
	}
	dir := cmp.Or(f.Dir, e.Variable(DirVariable), install.DefaultDir())
	return install.Options{Dir: dir, Source: source, Progress: progress}
}

func (f Options) Install(ctx context.Context, e *process.Env) error {
	if f.From != "" && f.Index != "" {
		return usage.Errorf("give --from or --index-url, not both")
	}

	status := progress.Start(e, "looking for DuckDB")
	defer status.Stop()
	o := f.Resolve(e, status.Set)
	installed, changed, err := install.Install(ctx, o)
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

	if usual, _ := install.Find(e.Variable(DirVariable)); f.Dir != "" && usual != installed {
		fmt.Fprintf(e.Out, "Name the directory in korvet.sql.duckdb-dir for a broker, and in %s for 'korvet sql'.\n",
			DirVariable)
	}
	return nil
}

func (f Options) Download(ctx context.Context, e *process.Env, system string) error {
	status := progress.Start(e, "looking for DuckDB")
	defer status.Stop()
	if err := install.Download(ctx, f.Resolve(e, status.Set), system); err != nil {
		return fmt.Errorf("download DuckDB: %w", err)
	}

	fmt.Fprintf(e.Out, "Copy the directory to the %s machine, and run there: korvet duckdb install --from %s\n",
		system, shellword.Quote(f.Dir))
	return nil
}
