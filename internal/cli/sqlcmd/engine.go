package sqlcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/duckdb"
	"github.com/korvet-io/korvet/internal/cli/duckdbinstall"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/prompt"
	"github.com/korvet-io/korvet/internal/query/install"
)

// chooseEngine gives a session this machine's DuckDB. Without one, it reports that the broker can run the statements,
// or else offers to install DuckDB.
func chooseEngine(ctx context.Context, e *process.Env, session *duckdb.Session) (onBroker bool, missing error) {
	dir := e.Variable(duckdbinstall.DirVariable)
	session.Installation, missing = duckdb.Find(dir, session.Vars)
	canInstall := errors.Is(missing, install.ErrNotInstalled)
	if !canInstall && !errors.Is(missing, install.ErrOldProcessor) {
		return false, missing
	}

	if !session.Prompts() {
		refusal := session.Catalog.CheckQueryAPI(ctx)
		if refusal == nil {
			return true, nil
		}
		missing = fmt.Errorf("%w\nthe broker cannot run the query either: %w", missing, refusal)
	}

	if !canInstall || !session.InIsTerminal || !output.IsTerminal(e.Err) {
		return false, missing
	}
	fmt.Fprintf(e.Err, "korvet sql needs DuckDB %s. Download it now? [Y/n] ", install.Version)
	agreed := readAgreement(ctx, e.In)
	if !agreed {
		return false, missing
	}

	if err := installDuckDB(ctx, e); err != nil {
		return false, err
	}
	session.Installation, missing = duckdb.Find(dir, session.Vars)
	return false, missing
}

// readAgreement reads one line from a terminal. An empty line means yes.
func readAgreement(ctx context.Context, terminal io.Reader) bool {
	line, err := prompt.ReadLine(ctx, terminal)
	return err == nil && strings.HasPrefix("yes", strings.ToLower(strings.TrimSpace(line)))
}

// installDuckDB does what 'korvet duckdb install' does without flags. It prints only to standard error.
func installDuckDB(ctx context.Context, e *process.Env) error {
	quiet := *e
	quiet.Out = e.Err
	return duckdbinstall.Options{}.Install(ctx, &quiet)
}
