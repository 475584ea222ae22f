package duckdb

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewexport"
)

// maxScriptBytes bounds the statements that korvet itself reads. DuckDB takes any amount.
const maxScriptBytes = 1 << 20

// transcript keeps the statements that DuckDB has been sent. It is safe for concurrent use.
type transcript struct {
	log   *queryLog // nil for a single query
	views *storedViews

	mu      sync.Mutex
	text    []byte
	partial bool            // DuckDB runs statements that text lacks
	read    *sqltext.Script // nil if text has changed
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.partial = t.partial || len(t.text)+len(p) > maxScriptBytes
	if !t.partial {
		t.text = append(t.text, p...)
		t.read = nil
	}
	return len(p), nil
}

// script returns the statements so far, and whether they are all that DuckDB runs.
func (t *transcript) script() (_ sqltext.Script, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.read == nil {
		t.read = new(sqltext.Read(string(t.text)))
		t.partial = t.partial || t.read.RunsOthers()
	}
	return *t.read, !t.partial
}

// scriptWithViews is script, after the definitions of the stored views that it names.
func (t *transcript) scriptWithViews() (_ sqltext.Script, complete bool) {
	script, complete := t.script()
	named := t.views.namedIn(script)
	if len(named) == 0 {
		return script, complete
	}
	return withDefinitions(named, strings.Join(script.Statements(), betweenFiles)), complete
}

// runningViews returns the stored views that may make DuckDB load a table now.
func (t *transcript) runningViews() []viewexport.Definition {
	statements := t.running()
	if len(statements) > 0 && !sqltext.Read(statements[len(statements)-1]).Mentions("execute") {
		return t.views.namedIn(sqltext.Read(t.definitions(statements) + statements[len(statements)-1]))
	}

	if script, complete := t.script(); complete {
		return t.views.namedIn(script)
	}
	return t.views.all()
}

// definitions returns the session's own views and macros, from before the last of some statements.
func (t *transcript) definitions(statements []string) (text string) {
	for _, statement := range statements[:len(statements)-1] {
		if sqltext.Read(statement).DefinesNames() && !t.views.hasRunOnBroker(statement) {
			text += statement + betweenFiles
		}
	}
	return text
}

// running returns the statements up to the one that DuckDB is binding, if the table that it loads now serves no other. It
// returns none if that is not certain. A transaction loads each table only once, for all of its later statements.
func (t *transcript) running() []string {
	script, complete := t.script()
	statements := script.Statements()
	if t.log != nil {
		statements = t.log.upToRunning(statements, complete)
	}

	if isInTransaction(statements) {
		return nil
	}
	return statements
}

// mayDelete reports whether rows may be deleted from a table that DuckDB is loading now.
func (t *transcript) mayDelete() bool {
	if statements := t.running(); len(statements) > 0 {
		current := sqltext.Read(statements[len(statements)-1])
		return current.Deletes() || current.Mentions("execute")
	}
	script, complete := t.script()
	return !complete || script.Deletes()
}

var (
	// beginsTransaction matches any line, because statements can run together in the log.
	beginsTransaction = regexp.MustCompile(`(?im)^\s*(?:/\*.*\*/\s*)?(?:begin|start\s+transaction)\b`)
	endsTransaction   = regexp.MustCompile(`(?i)^(?:commit|rollback|abort|end)\b`)
)

func isInTransaction(statements []string) bool {
	for _, statement := range slices.Backward(statements) {
		if beginsTransaction.MatchString(statement) {
			return true
		}
		if endsTransaction.MatchString(statement) {
			return false
		}
	}
	return false
}

// matches reports whether the statements so far contain a pattern.
func (t *transcript) matches(pattern *regexp.Regexp) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return pattern.Match(t.text)
}
