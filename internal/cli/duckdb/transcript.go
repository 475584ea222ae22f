package duckdb

import (
	"regexp"
	"sync"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// maxScriptBytes bounds the statements that korvet itself reads. DuckDB takes any amount.
const maxScriptBytes = 1 << 20

// transcript keeps the statements that DuckDB has been sent. It is safe for concurrent use.
type transcript struct {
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

// matches reports whether the statements so far contain a pattern.
func (t *transcript) matches(pattern *regexp.Regexp) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return pattern.Match(t.text)
}
