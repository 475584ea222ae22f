package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/duckdb"
	"github.com/korvet-io/korvet/internal/query/install"
)

// chooseEngine gives a session this machine's DuckDB. Without one, it reports that the broker can run the statements,
// or else offers to install DuckDB.
func chooseEngine(ctx context.Context, e *env, session *duckdb.Session) (onBroker bool, missing error) {
	dir := variable(e.vars, duckDBDirVariable)
	session.Installation, missing = duckdb.Find(dir, session.Vars)
	if !errors.Is(missing, install.ErrNotInstalled) {
		return false, missing
	}

	if !session.Prompts() {
		refusal := session.Catalog.CheckQueryAPI(ctx)
		if refusal == nil {
			return true, nil
		}
		missing = fmt.Errorf("%w\nthe broker cannot run the query either: %w", missing, refusal)
	}

	if !session.InIsTerminal || !isTerminal(e.err) {
		return false, missing
	}
	fmt.Fprintf(e.err, "korvet sql needs DuckDB %s. Download it now? [Y/n] ", install.Version)
	agreed := readAgreement(ctx, e.in)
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
	line, err := readLine(ctx, terminal)
	return err == nil && strings.HasPrefix("yes", strings.ToLower(strings.TrimSpace(line)))
}
